<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="gossip" tests="6" failures="6" errors="0" time="3.242">
  <testsuite name="a-rule" tests="1" failures="1" errors="0">
    <testcase classname="a-rule" name="repo/bad\xff\ud800.txt:3:9" file="repo/bad\xff\ud800.txt" line="3"><failure message="A [rule] {0}" type="low">description: A [rule] {0}
preview: &lt;!--… (9)
confidence: 2 of 10
target: repo
finding id: 0000000000000000000000000000000000000000000000000000000000000004
</failure></testcase>
  </testsuite>
  <testsuite name="example-token" tests="5" failures="5" errors="0">
    <testcase classname="example-token" name="-!in\u2029ner.zip![b](c).txt:3:9" file="-" line="3"><failure message="Example service token" type="high">description: Example service token
preview: exmp… (20 bytes)
confidence: 9 of 10
archive member: in\u2029ner.zip![b](c).txt
decoded from: base64, percent
target: -
finding id: 0000000000000000000000000000000000000000000000000000000000000005
</failure></testcase>
    <testcase classname="example-token" name="repo/&lt;blob babababa&gt;:3:9" file="repo/&lt;blob babababa&gt;" line="3"><failure message="Example service token" type="high">description: Example service token
preview: exmp… (20 bytes)
confidence: 9 of 10
unreachable: no ref leads to this object
target: repo
finding id: 0000000000000000000000000000000000000000000000000000000000000006
</failure></testcase>
    <testcase classname="example-token" name="repo/a\n\x1b[31m[red]x[/red] %#?.py:3:9@121212121212" file="repo/a\n\x1b[31m[red]x[/red] %#?.py" line="3"><failure message="Example service token" type="medium">description: Example service token
preview: exmp… (20 bytes)
confidence: 5 of 10
commit: 1212121212121212121212121212121212121212
target: repo
finding id: 0000000000000000000000000000000000000000000000000000000000000002
</failure></testcase>
    <testcase classname="example-token" name="repo/caf\xe9.txt:3:9" file="repo/caf\xe9.txt" line="3"><failure message="Example service token" type="high">description: Example service token
preview: exmp… (20 bytes)
confidence: 9 of 10
author: =HYPERLINK(&quot;x&quot;),&lt;script&gt;&#x27;&amp; &lt;\u202ea\x9bb\u2028\x00@x&gt;
date: -1
target: repo
finding id: 0000000000000000000000000000000000000000000000000000000000000003
</failure></testcase>
    <testcase classname="example-token" name="repo/src/app.py:3:9@cdcdcdcdcdcd" file="repo/src/app.py" line="3"><failure message="Example service token" type="high">description: Example service token
preview: exmp… (20 bytes)
confidence: 9 of 10
role: settings
commit: cdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcdcd
author: Zoë Ünal &lt;zoe@example.org&gt;
date: 2026-03-01T12:00:00+01:00
target: repo
finding id: 0000000000000000000000000000000000000000000000000000000000000001
</failure></testcase>
  </testsuite>
</testsuites>
