from collections.abc import Iterable
from typing import Any

class AppConfig:
    name: str
    label: str
    verbose_name: str
    models_module: object
    models: dict[str, Any]
    def ready(self) -> None: ...

class Apps:
    ready: bool
    def get_app_configs(self) -> Iterable[AppConfig]: ...
    def get_app_config(self, app_label: str) -> AppConfig: ...
    def is_installed(self, app_name: str) -> bool: ...

apps: Apps
