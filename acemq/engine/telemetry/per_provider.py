"""Objects that exist once for each meter provider."""

import threading
from collections.abc import Callable, Iterator

from opentelemetry.metrics import MeterProvider


class PerProvider[T]:
    """Makes one object for each provider, as an SDK keeps only the first callback of a gauge."""

    def __init__(self, make: Callable[[MeterProvider], T]) -> None:
        self._make = make
        self._lock = threading.Lock()
        # The key is the id, as some providers have no hash. The id stays unique while the entry holds its provider.
        self._made: dict[int, tuple[MeterProvider, T]] = {}

    def __call__(self, provider: MeterProvider) -> T:
        key = id(provider)
        if key not in self._made:  # Later calls take no lock, because a fork could leave it locked.
            with self._lock:
                if key not in self._made:
                    self._made[key] = provider, self._make(provider)
        return self._made[key][1]

    def __iter__(self) -> Iterator[T]:
        return (made for _, made in self._made.copy().values())
