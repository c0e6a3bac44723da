apiVersion: apps/v1
kind: Deployment
metadata:
  name: shipping
spec:
  replicas: 2
  selector:
    matchLabels: {app: shipping}
  template:
    metadata:
      labels: {app: shipping}
    spec:
      # Longer than close_timeout, which is 20 s by default
      terminationGracePeriodSeconds: 30
      containers:
        - name: shipping
          image: registry.example/shipping:1
          env:
            - name: ACEMQ_URL
              valueFrom: {secretKeyRef: {name: shipping, key: url}}
          readinessProbe:
            httpGet: {path: /ready, port: 8080}
            timeoutSeconds: 5
          livenessProbe:
            httpGet: {path: /live, port: 8080}
            timeoutSeconds: 5
            failureThreshold: 6
