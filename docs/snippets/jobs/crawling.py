from clients import crawler
from rendering import jobs

from acemq import SoftTimeoutError


# [soft]
@jobs.task(
    "site.crawl.v1", process=True, soft_timeout=50, timeout=60, keep_result=3600
)
def crawl(urls: list[str]) -> list[str]:
    done: list[str] = []
    try:
        for url in urls:
            crawler.download(url)
            done.append(url)
    except SoftTimeoutError:
        pass  # the pages so far are the result
    return done
