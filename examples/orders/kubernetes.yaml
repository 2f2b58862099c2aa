# The orders service as three members. README.md explains how to create the image and the Secrets.

# Gives each pod a stable name, such as orders-0.orders-members.
apiVersion: v1
kind: Service
metadata:
  name: orders-members
spec:
  clusterIP: None
  # No member becomes ready until it has reached another one, so the names must resolve before that.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: orders
  ports:
    - name: synod
      port: 7400
      targetPort: synod
---
# The address for callers. Any ready member can serve any order.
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
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: orders
spec:
  # Two of three members are a majority.
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: orders
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: orders
spec:
  serviceName: orders-members
  # Must match MEMBERS. The first start stores the members, so `kubectl scale` does not change them.
  replicas: 3
  # The default policy waits for the first pod to be ready, which needs a second pod. Updates still replace
  # one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: orders
  template:
    metadata:
      labels:
        app.kubernetes.io/name: orders
    spec:
      # DRAIN_MS, up to 15 s for the requests in flight, and the rest for closing the actor system.
      terminationGracePeriodSeconds: 90
      automountServiceAccountToken: false
      affinity:
        # Two members on one host would fail together, and leave no majority.
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: orders
      securityContext:
        runAsNonRoot: true
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: orders
          image: orders:1
          ports:
            - name: http
              containerPort: 8080
            - name: synod
              containerPort: 7400
          env:
            - name: MEMBER
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            - name: MEMBERS
              value: orders-0.orders-members:7400,orders-1.orders-members:7400,orders-2.orders-members:7400
            # The pod's own name may not resolve yet, or may still resolve to its previous address.
            - name: LISTEN
              value: 0.0.0.0:7400
            - name: TLS
              value: /etc/orders/tls
            # A stopping member still votes for this long. That outlasts a DNS cache of 30 s, so the remaining
            # member has found the new address of the pod that was replaced before this one. (`minReadySeconds`
            # does not apply to evictions, and some versions ignore it with the Parallel policy.)
            - name: DRAIN_MS
              value: "40000"
          envFrom:
            # PAYMENTS_URL and PAYMENTS_TOKEN. Without them, each pod starts its own demo provider.
            - secretRef:
                name: orders-payments
                optional: true
          # /live does not depend on other members, so a pod that waits for a majority is not restarted.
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
          # Three failures in a row take longer than an election, which would otherwise make all pods unready.
          readinessProbe:
            httpGet:
              path: /ready
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          # There is no CPU limit, because a throttled leader misses heartbeats.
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
          volumeMounts:
            - name: data
              mountPath: /data
            - name: tls
              mountPath: /etc/orders/tls
              readOnly: true
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: tls
          secret:
            secretName: orders-tls
            defaultMode: 288 # 0440
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
