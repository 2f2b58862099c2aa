# The orders service as identical pods on PostgreSQL. README.md explains how to create the image and the Secrets.

apiVersion: v1
kind: Service
metadata:
  name: orders
spec:
  selector:
    app.kubernetes.io/name: orders
  ports:
    - name: http
      port: 80
      targetPort: http
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
spec:
  # You can change this at any time. The pods then share the actors evenly again.
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: orders
  template:
    metadata:
      labels:
        app.kubernetes.io/name: orders
    spec:
      # DRAIN_MS, up to 15 s for the requests in flight, and the rest for closing the actor system.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: orders
          image: orders:1
          ports:
            - name: http
              containerPort: 8080
            - name: metrics
              containerPort: 9400
          env:
            - name: DATABASE_URL
              valueFrom:
                secretKeyRef:
                  name: orders-database
                  key: url
            - name: METRICS
              value: 0.0.0.0:9400
            # Requests keep arriving until the Service has dropped a stopping pod.
            - name: DRAIN_MS
              value: "5000"
          envFrom:
            # PAYMENTS_URL and PAYMENTS_TOKEN. Without them, each pod starts its own demo provider.
            - secretRef:
                name: orders-payments
                optional: true
          # /live does not depend on the database, so an outage restarts no running pod.
          startupProbe:
            httpGet:
              path: /live
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet:
              path: /live
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          # Synod's /health fails while this pod cannot use the database.
          readinessProbe:
            httpGet:
              path: /health
              port: metrics
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          resources:
            requests:
              cpu: 500m
              memory: 1Gi
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
