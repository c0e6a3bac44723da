from collections.abc import Iterable

class AppConfig:
    name: str
    label: str
    verbose_name: str
    def ready(self) -> None: ...

class Apps:
    ready: bool
    def get_app_configs(self) -> Iterable[AppConfig]: ...
    def is_installed(self, app_name: str) -> bool: ...

apps: Apps
