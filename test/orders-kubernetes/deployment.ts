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
  readonly volumeMounts: readonly { name: string; mountPath: string }[];
  readonly startupProbe: Probe;
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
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
        readonly containers: readonly Container[];
        readonly volumes: readonly { name: string; secret?: { secretName: string } }[];
      };
    };
  };
}

const resources = loadAll(exampleFile('kubernetes.yaml')) as {
  kind: string;
  metadata: { name: string };
  spec: unknown;
}[];

/** Returns the specification of a resource in the example's manifest. */
export function specOf<Kind extends keyof Specs>(kind: Kind, name: string): Specs[Kind] {
  return resources.find((found) => found.kind === kind && found.metadata.name === name)!.spec as Specs[Kind];
}

export const statefulSet = specOf('StatefulSet', 'orders');
export const container = statefulSet.template.spec.containers[0]!;

/** The variables that have the same value in every pod: those of the image, and those of the manifest. */
export const variables: Readonly<Record<string, string>> = Object.fromEntries([
  ...[...exampleFile('Dockerfile').matchAll(/^ENV (.*)/gm)].flatMap(([, line]) =>
    line!.split(' ').map((pair) => pair.split('=')),
  ),
  ...container.env.flatMap(({ name, value }) => (value === undefined ? [] : [[name, value]])),
]);

/** The DNS names that Kubernetes gives to the pods, by ordinal. */
export const podNames = Array.from(
  { length: statefulSet.replicas },
  (_, ordinal) => `orders-${ordinal}.${statefulSet.serviceName}`,
);
