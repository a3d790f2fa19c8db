site_name: dsim
site_description: A simulator of distributed systems
site_dir: build/site
use_directory_urls: false

theme:
  name: material
  font: false  # the site loads nothing from other hosts
  features: [content.code.copy, navigation.footer, navigation.tabs, search.highlight, toc.follow]

hooks: [tools/site_gallery.py, tools/site_links.py]

markdown_extensions:
  - md_in_html
  - pymdownx.highlight
  - pymdownx.superfences
  - toc: {permalink: true}

# With --strict, each of these warnings fails the build.
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

nav:
  - Home: index.md
  - Getting started:
      - guide/install.md
      - guide/tutorial.md
      - guide/reading-results.md
      - guide/page.md
      - guide/glossary.md
  - Modelling:
      - guide/nodes.md
      - guide/networks.md
      - guide/services.md
      - guide/calls.md
      - guide/traffic.md
      - guide/balancing.md
      - guide/registries.md
      - guide/failures.md
      - guide/deployments.md
      - guide/stores.md
      - guide/queues.md
      - guide/correctness.md
      - guide/sharding.md
      - guide/regions.md
      - guide/profiles.md
      - Gallery: gallery/index.md  # built by tools/site_gallery.py
  - Asking questions:
      - guide/experiments.md
      - guide/explain.md
      - guide/why.md
      - guide/breakdown.md
      - guide/resources.md
      - guide/recovery.md
      - guide/downtime.md
      - guide/capacity.md
      - guide/decisions.md
      - guide/lint.md
      - guide/mcp.md
  - Python:
      - guide/python.md
      - guide/exploring.md
      - guide/sweeps.md
      - guide/own-logic.md
      - guide/extending.md
  - Testing your code:
      - guide/processes.md
      - guide/workloads.md
      - guide/counterexamples.md
      - guide/data.md
      - guide/asgi.md
      - guide/maelstrom.md
  - Fitting a real system:
      - guide/traces.md
      - guide/manifests.md
      - guide/metrics.md
      - guide/load-tests.md
      - guide/unknowns.md
  - Teaching:
      - guide/course.md
      - guide/teaching.md
  - Accuracy and limits:
      - reference/accuracy.md
      - reference/modelled.md
      - reference/performance.md
  - Reference:
      - reference/scenario/index.md
      - reference/scenario/keys.md
      - reference/commands.md
      - reference/formats.md
      - reference/input-limits.md
      - reference/saved-results.md
      - reference/python/index.md
      - reference/python/builder.md
      - reference/python/results.md
      - reference/python/plugins.md
      - reference/python/notebooks.md
      - reference/statistics.md
      - reference/sampled-runs.md
      - reference/remedies.md
      - reference/semantics.md
      - reference/analyses.md
