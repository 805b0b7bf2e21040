# A release of Tidal. This command builds one in dist/release and publishes nothing; it needs goreleaser, syft, pip and npm:
#   goreleaser release --snapshot --clean
# The tests in deploy/release install and start the packages. deploy/release/pack builds only those, with nothing but Go.
version: 2
project_name: tidal
dist: dist/release

env: [CGO_ENABLED=0]

before:
  hooks: # The flags are those of the builds, so that both use one build cache.
    - rm -rf man
    - go run -trimpath -tags=grpcnotrace -ldflags '-s -w -X main.version={{ .Version }}' ./cmd/tidald docs man --dir man
    - go run -trimpath -tags=grpcnotrace -ldflags '-s -w -X main.version={{ .Version }}' ./cmd/tidalctl docs man --dir man
    - rm -rf dist/clients
    - deploy/release/clients.sh {{ .Version }} dist/clients

builds:
  - &build
    id: tidald
    main: ./cmd/tidald
    binary: tidald
    targets: [linux_amd64, linux_arm64, darwin_amd64, darwin_arm64]
    # Without grpcnotrace, gRPC links the pages of golang.org/x/net/trace, 4 MB that Tidal does not serve.
    flags: [-trimpath, -tags=grpcnotrace]
    ldflags: ["-s -w -X main.version={{ .Version }}"]
    mod_timestamp: "{{ .CommitTimestamp }}"
  - <<: *build
    id: tidalctl
    main: ./cmd/tidalctl
    binary: tidalctl
    targets: [linux_amd64, linux_arm64, darwin_amd64, darwin_arm64, windows_amd64]

archives:
  - name_template: "tidal_{{ .Version }}_{{ .Os }}_{{ .Arch }}"
    formats: [tar.gz]
    format_overrides:
      - {goos: windows, formats: [zip]}
    allow_different_binary_count: true # Windows has only tidalctl.
    wrap_in_directory: true
    # Every file has a fixed owner and the time of the commit, so that one commit always gives the same archives.
    builds_info: {owner: root, group: root, mode: 0755, mtime: "{{ .CommitDate }}"}
    files:
      - {src: LICENSE, info: &file {owner: root, group: root, mode: 0644, mtime: "{{ .CommitDate }}"}}
      - {src: README.md, info: *file}
      - {src: CHANGELOG.md, info: *file}
      - {src: completions/_tidalctl, info: *file}
      - {src: completions/tidalctl.*, info: *file}
      - {src: man/*.1, info: *file}
      - {src: deploy/systemd/tidald.service, info: *file}
      - {src: deploy/systemd/tidal-backup.service, info: *file}
      - {src: deploy/systemd/sysusers.conf, info: *file}
      - {src: deploy/systemd/needrestart.conf, info: *file}
      - {src: deploy/systemd/preinstall.sh, info: *file}
      - {src: deploy/systemd/postinstall.sh, info: *file}
      - {src: deploy/systemd/install.sh, strip_parent: true, info: {owner: root, group: root, mode: 0755, mtime: "{{ .CommitDate }}"}}
      - {src: deploy/systemd/tidal.yaml, strip_parent: true, info: *file}

nfpms:
  - package_name: tidal
    # The version of a pre-release package has a tilde, which GitHub would replace in the name but not in checksums.txt.
    file_name_template: '{{ replace .ConventionalFileName "~" "-" }}'
    formats: [deb, rpm]
    section: database
    maintainer: Tidal maintainers
    description: |
      Replicated store for ranked lists
      Tidal keeps the data behind ranked lists on several machines at once. tidald is a member of a cluster, tidalctl the
      tool of its operator.
    homepage: https://github.com/tidaldb/tidal
    license: Apache-2.0
    mtime: "{{ .CommitDate }}"
    contents:
      - {src: man/*.1, dst: /usr/share/man/man1/}
      - {src: deploy/systemd/tidald.service, dst: /usr/lib/systemd/system/tidald.service}
      - {src: deploy/systemd/tidal-backup.service, dst: /usr/lib/systemd/system/tidal-backup.service}
      - {src: deploy/systemd/sysusers.conf, dst: /usr/lib/sysusers.d/tidal.conf}
      - {src: deploy/systemd/needrestart.conf, dst: /etc/needrestart/conf.d/tidald.conf, type: config|noreplace, packager: deb}
      - {dst: /etc/tidal, type: dir}
      # In /etc, the example would conflict with the operator's file. Minimal systems do not install /usr/share/doc.
      - {src: deploy/systemd/tidal.yaml, dst: /usr/share/tidal/tidal.yaml}
      - {src: completions/tidalctl.bash, dst: /usr/share/bash-completion/completions/tidalctl}
      - {src: completions/tidalctl.fish, dst: /usr/share/fish/vendor_completions.d/tidalctl.fish}
      - {src: completions/_tidalctl, dst: /usr/share/zsh/vendor-completions/_tidalctl, packager: deb}
      - {src: completions/_tidalctl, dst: /usr/share/zsh/site-functions/_tidalctl, packager: rpm}
      - {src: LICENSE, dst: /usr/share/doc/tidal/copyright}
      - {src: CHANGELOG.md, dst: /usr/share/doc/tidal/CHANGELOG.md}
    scripts:
      preinstall: deploy/systemd/preinstall.sh
      postinstall: deploy/systemd/postinstall.sh
      preremove: deploy/systemd/preremove.sh
      postremove: deploy/systemd/postremove.sh

sboms:
  - artifacts: binary
    documents: ['tidal_{{ .Version }}_{{ .Os }}_{{ .Arch }}_{{ trimsuffix .Binary ".exe" }}.cdx.json']
    args: [$artifact, --output, cyclonedx-json=$document]
    env: [SYFT_CHECK_FOR_APP_UPDATE=false]

checksum:
  name_template: checksums.txt
  extra_files: &clients [{glob: dist/clients/*}]

changelog:
  disable: true # CHANGELOG.md is written for users; the subjects of commits are not.

release:
  github: {owner: tidaldb, name: tidal}
  prerelease: auto
  extra_files: *clients
  header: |
    [What has changed](https://github.com/tidaldb/tidal/blob/{{ .Tag }}/CHANGELOG.md), and
    [how to install it](https://github.com/tidaldb/tidal/blob/{{ .Tag }}/docs/deployment.md).
