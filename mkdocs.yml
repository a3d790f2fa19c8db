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
      - guide/essentials.md
      - guide/reading-results.md
      - guide/page.md
      - guide/python.md
      - guide/from-simpy.md
      - guide/glossary.md
  - Modelling:
      - guide/nodes.md
      - guide/networks.md
      - guide/failures.md
      - guide/registries.md
      - guide/balancing.md
      - guide/profiles.md
      - guide/job-queues.md
      - guide/streams.md
      - guide/ticketing.md
      - guide/correctness.md
      - guide/keys.md
      - guide/sharding.md
      - guide/regions.md
      - guide/network-graphs.md
      - guide/own-logic.md
      - guide/generator-handlers.md
      - guide/extending.md
      - Gallery: gallery/index.md  # built by tools/site_gallery.py
  - Running experiments:
      - guide/exploring.md
      - guide/breakdown.md
      - guide/recipes.md
      - guide/why.md
      - guide/lint.md
      - guide/capacity.md
      - guide/decisions.md
      - guide/downtime.md
      - guide/ci.md
      - guide/sweeps.md
      - guide/notebooks.md
      - guide/stepping.md
      - guide/mcp.md
  - Testing your code:
      - guide/processes.md
      - guide/workloads.md
      - guide/counterexamples.md
      - guide/data.md
      - guide/redis.md
      - guide/asgi.md
      - guide/maelstrom.md
  - Teaching:
      - guide/course.md
      - guide/teaching.md
      - guide/lessons.md
      - guide/challenges.md
      - guide/site.md
  - Modelling a real system:
      - guide/traces.md
      - guide/manifests.md
      - guide/metrics.md
      - guide/load-tests.md
      - guide/unknowns.md
      - guide/input-limits.md
  - Reference:
      - reference/commands.md
      - reference/formats.md
      - reference/deployments.md
      - Scenario language:
          - reference/scenario/index.md
          - reference/scenario/keys.md
          - reference/scenario/values.md
          - reference/scenario/network.md
          - reference/scenario/geography.md
          - reference/scenario/services.md
          - reference/scenario/steps.md
          - reference/scenario/calls.md
          - reference/scenario/lifecycle.md
          - reference/scenario/autoscaling.md
          - reference/scenario/traffic.md
          - reference/scenario/registry.md
          - reference/scenario/stores.md
          - reference/scenario/queues.md
          - reference/scenario/freshness.md
          - reference/scenario/failures.md
          - reference/scenario/rollouts.md
          - reference/scenario/experiments.md
      - Python API:
          - Functions: reference/python/index.md
          - Building a system: reference/python/builder.md
          - Result classes: reference/python/results.md
          - Plugins: reference/python/plugins.md
          - Notebooks: reference/python/notebooks.md
      - Behaviour:
          - What is modelled: reference/modelled.md
          - reference/policies.md
          - reference/registries.md
          - reference/semantics.md
      - Methods:
          - reference/statistics.md
          - reference/saved-results.md
          - reference/flows.md
          - reference/resources.md
          - reference/scorecard.md
          - reference/availability.md
          - reference/long-runs.md
          - reference/remedies.md
          - reference/explain.md
          - reference/searches.md
          - reference/recovery.md
          - reference/checks.md
          - reference/fitting.md
      - Measurements:
          - reference/accuracy.md
          - reference/performance.md
