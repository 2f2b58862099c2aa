import { expect } from 'chai';
import {
  container,
  exampleFile,
  type PodSpec,
  podNames,
  specOf,
  statefulSet,
  variables,
  variablesOf,
} from './deployment.ts';

const server = exampleFile('server.ts') + exampleFile('member.ts');

function itSuitsTheServer({ containers, terminationGracePeriodSeconds }: PodSpec): void {
  const values = variablesOf(containers[0]!);

  it('sets only variables that the server reads', () => {
    const read = [...server.matchAll(/const \{(.*)\} = process\.env/g)].join().match(/[A-Z_]+/g)!;
    const set = [...Object.keys(values), ...containers[0]!.env.map(({ name }) => name)];
    expect([...read, 'NODE_ENV']).to.include.members(set);
  });

  it('leaves 30 s of the grace period for closing the actor system', () => {
    const finishMs = Number(/FINISH_MS = ([\d_]+)/.exec(server)![1]!.replaceAll('_', ''));
    const leftMs = terminationGracePeriodSeconds * 1000 - Number(values.DRAIN_MS) - finishMs;
    expect(leftMs).to.be.at.least(30_000);
  });
}

describe('the Kubernetes manifest of the orders example', () => {
  const { metadata, spec: pod } = statefulSet.template;
  const members = specOf('Service', statefulSet.serviceName);
  const callers = specOf('Service', 'orders');
  const portOf = (name: string) => container.ports.find((port) => port.name === name)?.containerPort;
  const mountOf = (name: string) => container.volumeMounts.find((mount) => mount.name === name)?.mountPath;

  itSuitsTheServer(pod);

  it('numbers each member by its ordinal, and lists it under a name that the certificate covers', () => {
    expect(container.env.find(({ name }) => name === 'MEMBER')?.valueFrom).to.deep.equal({
      fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" },
    });
    expect(variables.MEMBERS).to.equal(podNames.map((name) => `${name}:${portOf('synod')}`).join());
    expect(exampleFile('README.md')).to.include(`subjectAltName=${podNames.map((name) => `DNS:${name}`)}\n`);
  });

  it('sends callers, members and probes to the ports on which the server listens', () => {
    expect(`${variables.HOST}:${variables.PORT}`).to.equal(`0.0.0.0:${portOf(callers.ports[0]!.targetPort)}`);
    expect(variables.LISTEN).to.equal(`0.0.0.0:${portOf(members.ports[0]!.targetPort)}`);
    for (const { httpGet } of [container.startupProbe, container.livenessProbe, container.readinessProbe]) {
      expect(portOf(httpGet.port)).to.equal(Number(variables.PORT));
      expect(server).to.include(`request.url === '${httpGet.path}'`);
    }
  });

  it('lets members find each other before they are ready, but keeps callers away until then', () => {
    expect(statefulSet.podManagementPolicy).to.equal('Parallel');
    expect(members).to.include({ clusterIP: 'None', publishNotReadyAddresses: true });
    expect(callers).not.to.have.property('publishNotReadyAddresses');
    for (const { selector } of [members, callers]) expect(selector).to.deep.equal(metadata.labels);
  });

  it('keeps a majority during voluntary disruptions', () => {
    const { maxUnavailable, selector } = specOf('PodDisruptionBudget', 'orders');
    expect(selector.matchLabels).to.deep.equal(metadata.labels);
    expect(maxUnavailable)
      .to.be.above(0)
      .and.below(statefulSet.replicas / 2);
  });

  it('mounts the data and the certificates where the user of the image looks for them', () => {
    expect(variables.DATA).to.equal(`${mountOf(statefulSet.volumeClaimTemplates[0]!.metadata.name)}/orders`);
    const { name, secret } = pod.volumes.find((volume) => volume.secret !== undefined)!;
    expect(variables.TLS).to.equal(mountOf(name));
    expect(exampleFile('README.md')).to.include(`create secret generic ${secret!.secretName} `);
    expect(exampleFile('Dockerfile')).to.include(`\nUSER 1000:${pod.securityContext.fsGroup}\n`);
  });
});

describe('the Kubernetes manifest of the orders example on PostgreSQL', () => {
  const { selector, template } = specOf('Deployment', 'orders', 'kubernetes-postgres.yaml');
  const callers = specOf('Service', 'orders', 'kubernetes-postgres.yaml');
  const own = template.spec.containers[0]!;
  const { HOST, PORT, METRICS } = variablesOf(own);
  const addressOf = (name: string) =>
    `0.0.0.0:${own.ports.find((port) => port.name === name)?.containerPort}`;

  itSuitsTheServer(template.spec);

  it('needs no volume, and reads the URL from the Secret that the README creates', () => {
    expect(template.spec).not.to.have.property('volumes');
    expect(own.env.find(({ name }) => name === 'DATABASE_URL')?.valueFrom).to.deep.equal({
      secretKeyRef: { name: 'orders-database', key: 'url' },
    });
    expect(exampleFile('README.md')).to.include('create secret generic orders-database --from-literal=url=');
  });

  it('sends callers to the port on which its pods listen', () => {
    for (const labels of [selector.matchLabels, callers.selector])
      expect(labels).to.deep.equal(template.metadata.labels);
    expect(addressOf(callers.ports[0]!.targetPort)).to.equal(`${HOST}:${PORT}`);
  });

  it('lets only the readiness probe depend on the database', () => {
    const probes = [own.startupProbe, own.livenessProbe, own.readinessProbe];
    expect(probes.map(({ httpGet }) => addressOf(httpGet.port) + httpGet.path)).to.deep.equal([
      `${HOST}:${PORT}/live`,
      `${HOST}:${PORT}/live`,
      `${METRICS}/health`,
    ]);
  });
});
