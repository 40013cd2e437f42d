# docs/.site/build builds this site. The pages outside docs/ are those that the navigation names.
site_name: Holdfast
site_description: Leader election and distributed locks for Kubernetes
site_dir: target/site
repo_url: https://github.com/holdfast-dev/holdfast
edit_uri: ""
strict: true
hooks: [docs/.site/hooks.py]
exclude_docs: record-demo
extra_css: [site.css]

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  font: false
  icon: {logo: material/anchor}
  features: [content.code.copy, navigation.footer, navigation.tabs, search.highlight]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}

markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc: {permalink: true}

nav:
  - Start:
      - Overview: README.md
      - first-steps.md
      - guarantees.md
      - comparison.md
      - benchmarks/measurements.md
      - SECURITY.md
  - Use:
      - applications.md
      - leader.md
      - keys.md
      - scheduled-jobs.md
      - shards.md
      - Unchanged programs: run.md
      - fencing-tokens.md
      - recipes.md
      - plain-http.md
      - Clients:
          - Go: clients/go/README.md
          - Python: clients/python/README.md
          - Node: clients/node/README.md
          - Java: clients/java/README.md
          - Spring Boot: clients/spring/README.md
          - ShedLock: clients/shedlock/README.md
          - JDBC: clients/jdbc/README.md
          - controller-runtime: clients/controller-runtime/README.md
      - examples/README.md
  - Operate:
      - install.md
      - upgrade.md
      - sizing.md
      - network.md
      - rollouts.md
      - redis-nodes.md
      - clusters.md
      - monitoring.md
      - runbook.md
      - kubectl plugin: clients/kubectl/README.md
  - Reference:
      - HTTP API: http-api.md
      - Resources and modes: resources.md
      - injection.md
      - who-holds.md
      - how-it-works.md
      - Chart values: helm/holdfast/README.md
      - CHANGELOG.md
      - Notes on versions: compatibility/UPGRADING.md
