# The image has `glomers` on its PATH, and the node in /app. The claim `results` needs the access mode ReadWriteMany.
# When all shards have ended, start the second job, and read its log:
#   kubectl patch job sweep-report --patch '{"spec": {"suspend": false}}'
apiVersion: batch/v1
kind: Job
metadata:
  name: sweep
spec:
  completionMode: Indexed
  completions: 4
  parallelism: 4
  backoffLimitPerIndex: 3
  podFailurePolicy:
    rules:
      # Verdicts, and a mistake in the options: another attempt would end in the same way.
      - action: FailIndex
        onExitCodes:
          operator: In
          values: [1, 2, 254]
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: glomers
          image: registry.example.com/my-node-and-glomers
          workingDir: /app
          command: [sh, -c]
          args:
            - >-
              glomers sweep -w broadcast --bin ./my-node --nemesis partition --seeds 0..10000
              --shard auto/4 --out /results/$JOB_COMPLETION_INDEX.jsonl
          volumeMounts:
            - name: results
              mountPath: /results
      volumes:
        - name: results
          persistentVolumeClaim:
            claimName: results
---
apiVersion: batch/v1
kind: Job
metadata:
  name: sweep-report
spec:
  suspend: true
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: glomers
          image: registry.example.com/my-node-and-glomers
          workingDir: /results
          command: [sh, -c]
          args:
            - glomers merge [0-3].jsonl
          volumeMounts:
            - name: results
              mountPath: /results
      volumes:
        - name: results
          persistentVolumeClaim:
            claimName: results
