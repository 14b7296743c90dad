# The settings of the compose file's watch; docs/use/watch.md has all keys.
interval: 60s
listen: 0.0.0.0:9465
notify: http://receiver:8080/
to: kafka://kafka:9092/leaks
targets:
  - path: http://gitea:3000/demo/app.git
    interval: 15m # the webhook reports pushes, so polls only make up for lost events
  - /repositories/*
