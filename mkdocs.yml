# The documentation site: "mkdocs serve" shows it, and "mkdocs build --strict" writes it to bin/site. It needs the Debian
# packages mkdocs and mkdocs-material. The navigation comes from docs/README.md; see dist/site/hooks.py.
site_name: Vermilion
site_description: A Redis-compatible in-memory database
copyright: Redis is a trademark of Redis Ltd., which does not endorse, sponsor or support Vermilion.
site_url: !ENV [SITE_URL, null]
repo_url: !ENV [REPO_URL, null]
edit_uri: ""
site_dir: bin/site

hooks:
  - dist/site/hooks.py

theme:
  name: material
  custom_dir: dist/site/theme
  font: false # the site loads no fonts from other servers
  icon:
    logo: material/database
  palette:
    primary: red
    accent: deep orange
  features:
    - navigation.tabs
    - navigation.top

extra_css:
  - front.css

extra_javascript:
  - search.js

markdown_extensions:
  - attr_list
  - md_in_html
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      toc_depth: 3
