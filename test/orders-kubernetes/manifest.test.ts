import { expect } from 'chai';
import { container, exampleFile, podNames, specOf, statefulSet, variables } from './deployment.ts';

describe('the Kubernetes manifest of the orders example', () => {
  const { metadata, spec: pod } = statefulSet.template;
  const members = specOf('Service', statefulSet.serviceName);
  const callers = specOf('Service', 'orders');
  const server = exampleFile('server.ts') + exampleFile('member.ts');
  const portOf = (name: string) => container.ports.find((port) => port.name === name)?.containerPort;
  const mountOf = (name: string) => container.volumeMounts.find((mount) => mount.name === name)?.mountPath;

  it('sets only variables that the server reads', () => {
    const read = [...server.matchAll(/const \{(.*)\} = process\.env/g)].join().match(/[A-Z_]+/g)!;
    const set = [...Object.keys(variables), ...container.env.map(({ name }) => name)];
    expect([...read, 'NODE_ENV']).to.include.members(set);
  });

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

  it('leaves 30 s of the grace period for closing the actor system', () => {
    const finishMs = Number(/FINISH_MS = ([\d_]+)/.exec(server)![1]!.replaceAll('_', ''));
    const leftMs = pod.terminationGracePeriodSeconds * 1000 - Number(variables.DRAIN_MS) - finishMs;
    expect(leftMs).to.be.at.least(30_000);
  });
});
