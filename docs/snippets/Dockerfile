FROM python:3.15-slim
# The folder acemq is a clone of this repository
COPY acemq /src/acemq
RUN pip install --no-cache-dir "/src/acemq[rabbitmq,cli]"
COPY service.py /srv/
WORKDIR /srv
USER nobody
# Keeps the heap of glibc from growing by fragments
ENV MALLOC_MMAP_THRESHOLD_=131072
# A list, so that acemq receives SIGTERM itself and not a shell around it
CMD ["acemq", "run", "service:app", "--health-port", "8080"]
