# The manual as a site with navigation and search: see docs/writing.md.
site_name: Kvorum
site_dir: build/site
strict: true
hooks: [docs/site/repository_files.py]
exclude_docs: |
  /site/*.py
  /site/*.txt
  __pycache__/
not_in_nav: /repository/
validation:
  omitted_files: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  font: false  # loads no fonts from other servers
  features: [navigation.tabs, navigation.sections, navigation.footer, content.code.copy]
extra_css: [site/style.css]

markdown_extensions:
  - pymdownx.superfences
  - pymdownx.magiclink
  - pymdownx.tasklist: {custom_checkbox: true}
  - sane_lists  # a numbered procedure continues after a code block
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}  # GitHub's anchors

nav:
  - Home: README.md
  - Guide:
      - Get started: [tutorial.md, concepts.md]
      - Deploy: [install.md, clustering.md, kubernetes.md, helm-install.md, checklist.md]
      - Migrate and upgrade: [migration.md, upgrade.md]
      - Operate: [autopilot.md, members.md, security.md, monitoring.md, backup.md]
      - Fix a problem: [troubleshooting.md, disaster-recovery.md]
      - Use the store: [console.md, locks.md, client.md]
  - Reference:
      - Settings: [flags.md, configuration.md, settings.md]
      - Diagnosis: [problem-codes.md, messages.md, metrics.md, health.md]
      - Compatibility: [etcd-differences.md, limits.md, releases.md, repository/CHANGELOG.md]
      - Deployment: [building.md, images.md, helm.md, bootstrap.md]
      - Operation: [autopilot-rules.md, repair.md, overload.md, disk-space.md, compression.md, files.md]
      - Security: [tls.md, authentication.md]
      - Backup: [archive.md, restore.md]
      - Tools and APIs: [kvorumctl.md, proxy.md, v2.md]
  - Internals:
      - Design: [architecture.md, decisions.md, formats.md]
      - Methods: [reliability.md, benchmarks.md]
      - Development: [repository/CONTRIBUTING.md, repository/src/README.md, repository/tests/README.md, writing.md]
      - etcd's behaviour:
          - reference/README.md
          - reference/v3-api.md
          - reference/v3-errors.md
          - reference/v2-keys.md
          - reference/http-endpoints.md
          - reference/metrics.md
          - reference/flags.md
          - reference/ctl.md
          - reference/etcdctl-v2.md
          - reference/peer-protocol.md
          - reference/proxy-discovery.md
          - reference/raft.md
          - reference/apply.md
          - reference/v2-replication.md
          - reference/backend-schema.md
          - reference/bbolt-format.md
          - reference/wal-and-snap.md
