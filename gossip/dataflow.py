"""Gossip's source, operators and sinks for a Bytewax dataflow of one's own.

    run = Scan(["/srv/git/app.git", "s3://logs"])
    out = scan("scan", op.input("targets", flow, TargetSource(run)), run)
    op.output("parquet", out.findings, ParquetSink("found/"))

`detect` scans the documents of any other source. The guide is docs/use/dataflow.md.
"""

# ruff: noqa: E402 - most imports fail on Windows and without Bytewax; the first one and `require` say why

from gossip import Scanner
from gossip.schemas.packages import require

require("gossip.dataflow", "bytewax")

from gossip.flows.parts.documents import Detected, detect
from gossip.flows.parts.lake import LakeSink
from gossip.flows.parts.settings import Scan
from gossip.flows.parts.sinks import ParquetSink, TopicSink
from gossip.flows.parts.targets import ScanOut, TargetSource, scan
from gossip.flows.process.launcher import explain_errors

__all__ = [
    "Detected",
    "LakeSink",
    "ParquetSink",
    "Scan",
    "ScanOut",
    "Scanner",
    "TargetSource",
    "TopicSink",
    "detect",
    "scan",
]

explain_errors()
