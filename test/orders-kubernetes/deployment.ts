import { readFileSync } from 'node:fs';
import { loadAll } from 'js-yaml';
import { ROOT } from '../files.ts';

export const EXAMPLE = new URL('examples/orders/', ROOT);

export function exampleFile(name: string): string {
  return readFileSync(new URL(name, EXAMPLE), 'utf8');
}

type Labels = Readonly<Record<string, string>>;

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
}

interface Container {
  readonly ports: readonly { name: string; containerPort: number }[];
  readonly env: readonly { name: string; value?: string; valueFrom?: object }[];
  readonly startupProbe: Probe;
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
}

export interface PodSpec {
  readonly terminationGracePeriodSeconds: number;
  readonly containers: readonly Container[];
}

interface Specs {
  readonly Service: {
    readonly clusterIP?: string;
    readonly publishNotReadyAddresses?: boolean;
    readonly selector: Labels;
    readonly ports: readonly { targetPort: string }[];
  };
  readonly PodDisruptionBudget: {
    readonly maxUnavailable: number;
    readonly selector: { matchLabels: Labels };
  };
  readonly Deployment: {
    readonly selector: { matchLabels: Labels };
    readonly template: { readonly metadata: { labels: Labels }; readonly spec: PodSpec };
  };
  readonly StatefulSet: {
    readonly serviceName: string;
    readonly replicas: number;
    readonly podManagementPolicy: string;
    readonly volumeClaimTemplates: readonly { metadata: { name: string } }[];
    readonly template: {
      readonly metadata: { labels: Labels };
      readonly spec: {
        readonly terminationGracePeriodSeconds: number;
        readonly securityContext: { fsGroup: number };
        readonly containers: readonly (Container & { volumeMounts: { name: string; mountPath: string }[] })[];
        readonly volumes: readonly { name: string; secret?: { secretName: string } }[];
      };
    };
  };
}

/** Returns the specification of a resource in one of the example's manifests. */
export function specOf<Kind extends keyof Specs>(
  kind: Kind,
  name: string,
  file = 'kubernetes.yaml',
): Specs[Kind] {
  const resources = loadAll(exampleFile(file)) as {
    kind: string;
    metadata: { name: string };
    spec: unknown;
  }[];
  return resources.find((found) => found.kind === kind && found.metadata.name === name)!.spec as Specs[Kind];
}

/** Returns the variables that have the same value in every pod: those of the image, and those of the manifest. */
export function variablesOf({ env }: Container): Readonly<Record<string, string>> {
  return Object.fromEntries([
    ...[...exampleFile('Dockerfile').matchAll(/^ENV (.*)/gm)].flatMap(([, line]) =>
      line!.split(' ').map((pair) => pair.split('=')),
    ),
    ...env.flatMap(({ name, value }) => (value === undefined ? [] : [[name, value]])),
  ]);
}

export const statefulSet = specOf('StatefulSet', 'orders');
export const container = statefulSet.template.spec.containers[0]!;
export const variables = variablesOf(container);

/** The DNS names that Kubernetes gives to the pods, by ordinal. */
export const podNames = Array.from(
  { length: statefulSet.replicas },
  (_, ordinal) => `orders-${ordinal}.${statefulSet.serviceName}`,
);
