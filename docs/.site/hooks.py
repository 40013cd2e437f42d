"""Lets MkDocs use Markdown whose links are written for the repository."""

import logging
import os
import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

ROOT = Path(__file__).resolve().parents[2]
CODE_OR_LINK = re.compile(r"(?s)```.*?```|`[^`\n]*`|\]\((?P<path>[^)#:\s]+)(?P<anchor>#[^)]*)?\)")
log = logging.getLogger("mkdocs.hooks")


def on_files(files: Files, config: MkDocsConfig) -> None:
    """Adds the pages of the navigation that lie beside their code."""
    for path in re.findall(r"[\w/-]+\.md", str(config.nav)):
        if not files.get_file_from_path(path):
            files.append(File(path, str(ROOT), config.site_dir, config.use_directory_urls))


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    """Points each link at its page of the site, or else at the repository."""
    on_site = {Path(file.abs_src_path).resolve(): file.src_uri for file in files if file.abs_src_path}

    def rewrite(link: re.Match[str]) -> str:
        if not link["path"]:
            return link[0]
        target = (Path(str(page.file.abs_src_path)).parent / link["path"]).resolve()
        if not target.exists():
            log.warning("%s links to %s, which does not exist", page.file.src_uri, link["path"])
        if target in on_site:
            address = os.path.relpath(on_site[target], Path(page.file.src_uri).parent)
        else:
            address = f"{config.repo_url}/blob/main/{target.relative_to(ROOT)}"
        return f"]({address}{link['anchor'] or ''})"

    return CODE_OR_LINK.sub(rewrite, markdown)
