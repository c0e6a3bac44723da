FROM python:3.15-slim
# `acemq` is a clone of this repository; compose.yaml says where it is
COPY --from=acemq pyproject.toml README.md _acemq_pytest.py /src/
COPY --from=acemq acemq /src/acemq
RUN pip install --no-cache-dir "/src[rabbitmq,postgres,cli]" fastapi uvicorn
WORKDIR /srv/shop
COPY *.py ./
USER nobody
# Keeps the heap of glibc from growing by fragments
ENV MALLOC_MMAP_THRESHOLD_=131072
# A list, so that acemq receives SIGTERM itself and not a shell around it
CMD ["acemq", "run", "worker:app", "--health-port", "8080"]
