"""The link that `acemq deck` prints."""

import re

from tests.support.waiting import until

LINK = re.compile(r"^http://\S+$", re.MULTILINE)


async def link_of(command):
    await command.shows("http://", within=60)
    await until(lambda: command.output.endswith("\n"))
    return LINK.search(command.output)[0]
