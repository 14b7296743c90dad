"""The self-contained HTML report. `building` assembles it from the template, style sheet and scripts in this folder."""
