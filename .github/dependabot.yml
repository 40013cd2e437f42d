# Minor updates come together, once a month. Security updates do not wait for that.
version: 2
updates:
  - package-ecosystem: maven
    directories:
      - /
    schedule: {interval: monthly}
    groups: {maven: {patterns: ["*"], update-types: [minor, patch]}}
  # /clients/controller-runtime is left out, because its go.mod names the oldest versions that work.
  - package-ecosystem: gomod
    directories:
      - /benchmarks/elector
      - /benchmarks/go
      - /clients/go
      - /clients/kubectl
      - /examples/from-your-language
      - /examples/migrate
    schedule: {interval: monthly}
    groups: {gomod: {patterns: ["*"], update-types: [minor, patch]}}
  - package-ecosystem: npm
    directories:
      - /
      - /benchmarks/node-redlock
      - /clients/kubectl/internal/ui
      - /clients/node
    schedule: {interval: monthly}
    groups: {npm: {patterns: ["*"], update-types: [minor, patch]}}
  - package-ecosystem: pip
    directories:
      - /benchmarks/python
      - /clients/conformance/frameworks
      - /clients/python
      - /docs/.site
    schedule: {interval: monthly}
    groups: {pip: {patterns: ["*"], update-types: [minor, patch]}}
  - package-ecosystem: docker
    directories:
      - /examples/celery-beat
      - /local/src/image
      - /operator/src/image
      - /sidecar/src/image
    schedule: {interval: monthly}
    groups: {docker: {patterns: ["*"], update-types: [minor, patch]}}
  - package-ecosystem: github-actions
    directories:
      - /
    schedule: {interval: monthly}
    groups: {github-actions: {patterns: ["*"], update-types: [minor, patch]}}
