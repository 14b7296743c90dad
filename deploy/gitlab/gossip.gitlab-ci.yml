# include:
#   - local: deploy/gitlab/gossip.gitlab-ci.yml     (or `remote`, or `project` and `file`)
# variables:
#   GOSSIP_PACKAGE: git+https://HOST/GROUP/gossip.git@COMMIT
#
# Merge requests: what they add. The default branch and schedules: the whole history. Who lets it run for other branches and
# tags, by `rules` of their own: what they have and the default branch has not.
variables:
  GOSSIP_PACKAGE:
    # There is no default: Gossip is in no package index, so whatever has its name there is somebody else's.
    value: ""
    description: Required. Where pip gets Gossip, such as git+https://HOST/GROUP/gossip.git@COMMIT, or the URL of a wheel.
  # While these two are empty, .gossip.toml decides. If it sets no fail-on level either, low findings pass.
  GOSSIP_MIN_CONFIDENCE: ""
  GOSSIP_FAIL_ON: ""
  GOSSIP_ARGUMENTS: ""

gossip:
  stage: test
  # It has Git and a C compiler for the installation. A newer Python works too, but scans in one process.
  image: python:3.12
  variables:
    GIT_DEPTH: "0"
    GOSSIP_CACHE_DIR: $CI_PROJECT_DIR/.gossip-cache
  # For rules of your own. The built-in ones come compiled with the package.
  cache:
    key: gossip-rules
    paths: [.gossip-cache]
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
    - if: $CI_PIPELINE_SOURCE == "external_pull_request_event"
    - if: $CI_PIPELINE_SOURCE == "schedule"
    - if: $CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH
  before_script:
    - ': "${GOSSIP_PACKAGE:?set it to where pip gets Gossip, such as git+https://HOST/GROUP/gossip.git@COMMIT}"'
    - python -m venv /opt/gossip
    - /opt/gossip/bin/pip install --quiet "$GOSSIP_PACKAGE"
    - export PATH="/opt/gossip/bin:$PATH"
    - mkdir -p "$GOSSIP_CACHE_DIR" && echo '*' >"$GOSSIP_CACHE_DIR/.gitignore"
  script:
    - |
      if [ -f .git/shallow ]; then
        echo "This clone is shallow: what is only in commits that it lacks is not found. Set GIT_DEPTH to 0." >&2
      fi
      # Of merged results and merge trains the commit that the request was merged into; else where its branch began.
      base="${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-$CI_MERGE_REQUEST_DIFF_BASE_SHA}"
      base="${base:-$CI_EXTERNAL_PULL_REQUEST_TARGET_BRANCH_SHA}" # of a repository on GitHub
      if [ -z "$base" ] && [ "$CI_PIPELINE_SOURCE" = push ] && [ "$CI_COMMIT_BRANCH" != "$CI_DEFAULT_BRANCH" ]; then
        base="refs/remotes/origin/$CI_DEFAULT_BRANCH"
      fi
      set -f # the words of GOSSIP_ARGUMENTS are no patterns of files
      set -- --format text --no-progress --pass-low $GOSSIP_ARGUMENTS
      words=" $* "
      typed() { case "$words" in *" $1 "* | *" $1="*) true ;; *) false ;; esac; }
      if [ -n "$GOSSIP_MIN_CONFIDENCE" ]; then set -- --min-confidence "$GOSSIP_MIN_CONFIDENCE" "$@"; fi
      if [ -n "$GOSSIP_FAIL_ON" ] && ! typed --exit-zero; then set -- --fail-on "$GOSSIP_FAIL_ON" "$@"; fi
      # A change must not silence its own scan, so its settings come from where it is going.
      if [ -n "$base$CI_MERGE_REQUEST_IID$CI_EXTERNAL_PULL_REQUEST_IID" ] && ! typed --no-settings && ! typed --settings-from; then
        commit_of() { git -c safe.directory='*' rev-parse --verify --quiet "$1^{commit}" 2>/dev/null; }
        # The target branch may have newer settings than where the request began. A fork has only its own copy of it.
        tip=$CI_MERGE_REQUEST_TARGET_BRANCH_SHA
        if [ -z "$tip" ] && [ "$CI_PROJECT_ID" = "$CI_MERGE_REQUEST_PROJECT_ID" ]; then
          tip="refs/remotes/origin/$CI_MERGE_REQUEST_TARGET_BRANCH_NAME"
        fi
        if settings=$(commit_of "$tip" || commit_of "$base"); then
          set -- "$@" --settings-from "$settings"
        else
          set -- "$@" --no-settings
        fi
      fi
      if [ -n "$base" ]; then set -- "$@" --since "$base"; fi
      gossip scan "$@" --output gossip.sarif --output gossip.xml --output gl-secret-detection-report.json .
  artifacts:
    when: always
    expire_in: 30 days
    paths: [gossip.sarif, gl-secret-detection-report.json]
    reports:
      junit: gossip.xml
      secret_detection: gl-secret-detection-report.json
