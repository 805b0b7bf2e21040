# The configuration of `.ci/run lint`. .ci/lint.sh appends a rule that excludes the files of the baseline, so the list of
# rules must stay at the end of this file.
version: "2"
run:
  relative-path-mode: gitroot
  allow-serial-runners: true
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
linters:
  default: standard
  exclusions:
    rules:
      # age has deprecated X25519 keys, but existing backup stores are encrypted with them and must keep working.
      - linters: [staticcheck]
        text: 'SA1019: \w+\.(GenerateX25519Identity|ParseRecipients) is deprecated'
