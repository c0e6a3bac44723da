def send(text: str) -> None:
    """Stands for a service that may be away."""
    print(f"Mail: {text}", flush=True)
