# The manual as a site with navigation and search: see "The manual" in CONTRIBUTING.md.
site_name: Kvorum
site_dir: build/site
strict: true
hooks: [docs/site/repository_files.py]
exclude_docs: |
  /site/*.py
  /site/*.txt
  __pycache__/
not_in_nav: |
  /repository/
  /internals/etcd/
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
      - Learn: [guide/tutorial.md, guide/concepts.md]
      - Use the store: [guide/recipes.md, guide/clients.md, guide/console.md]
      - Deploy: [guide/install.md, guide/cluster.md, guide/security.md, guide/production.md, guide/kubernetes.md, guide/helm.md]
      - Change: [guide/shadow.md, guide/migration.md, guide/upgrade.md, guide/members.md]
      - Operate: [guide/monitoring.md, guide/space.md, guide/backup.md]
      - Fix a problem: [guide/incidents.md, guide/troubleshooting.md, guide/disaster-recovery.md]
  - Reference:
      - Settings: [reference/flags.md, reference/configuration.md, reference/security.md, reference/discovery.md]
      - Diagnosis: [reference/problems.md, reference/messages.md, reference/metrics.md, reference/recovery.md]
      - Tools and APIs: [reference/kvorumctl.md, reference/proxy.md, reference/v2.md]
      - Compatibility: [reference/etcd-differences.md, reference/limits.md, repository/CHANGELOG.md]
  - Internals:
      - Design: [internals/architecture.md, internals/decisions.md, internals/formats.md]
      - Evidence: [internals/reliability.md, internals/benchmarks.md, repository/SECURITY.md]
      - Development: [repository/CONTRIBUTING.md, repository/src/README.md, repository/tests/README.md]
