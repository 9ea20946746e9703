import { sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { change, refuse } from '../../engine/step.ts';
import { askSpace, whyNoRestart } from '../disk/space.ts';
import { afterRenewal, nodesForQuorumCheck } from '../node/certificate-renewal.ts';
import { askServers, currentNodes, nodeWait, withReadyNode } from '../node/readiness.ts';
import { restoreLabels } from '../node/selinux-labels.ts';
import { restartRefusal, startWait } from '../node/service.ts';
import { dataFolderOption, observedNodeName } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { askCertificates, askIdentity, askService } from '../node-view/queries.ts';
import { binaryPath, runningUnit, unitName } from '../rules/paths.ts';

/**
 * k3s must be stopped while its certificates are removed, and creates new ones when it starts. One script does all of
 * it and survives a lost connection, so that no node stays stopped.
 * @see https://docs.k3s.io/cli/certificate#rotating-client-and-server-certificates
 */
export const k3sCertificatesStep = nodeStep({
  name: 'k3s_certificates',
  nodeEffect: 'restart',
  k3s: { isDocumented: true },
  summary:
    'k3s runs with new certificates and keys, and keeps the old ones in server/tls-TIME. The step waits until the node is Ready and, on a server with etcd, until its member votes.',
  does: { does: ['rotate the certificates', 'restart k3s'] },
  look: (node) => ({
    hostName: askIdentity(node),
    service: askService(node),
    certificates: askCertificates(node),
    ...askServers(node),
    space: askSpace(node),
  }),
  plan(observed, node, host) {
    const unit = unitName(node.role);
    const name = observedNodeName(node, observed.hostName);
    const there = runningUnit(unit);
    if (observed.service.state !== 'active') {
      return refuse(`${unit} is ${observed.service.state}`, 'Start the cluster first: fleet start.');
    }
    const nodes = nodesForQuorumCheck(node, observed.certificates, currentNodes(observed, host));
    const refused = restartRefusal(node, name, nodes) ?? whyNoRestart(node, observed);
    if (refused !== undefined) return refused;
    return change(
      'new certificates were requested',
      [
        {
          kind: 'run',
          what: `stop ${unit}, move its certificates aside, start ${unit}`,
          subject: dangerSubject('certificate-rotation', unit),
          survives: true,
          deadlineMs: 300_000,
          script: sh`${there.found}
if [ -d /run/systemd/system ]; then systemctl stop ${there.name}; else rc-service ${unit} stop; fi
${binaryPath} certificate rotate ${dataFolderOption(node)}; code=$?
${restoreLabels(node.settings)}
if [ -d /run/systemd/system ]; then systemctl reset-failed ${there.name} 2> /dev/null; systemctl start --no-block ${there.name}; else rc-service ${unit} start; fi
exit "$code"`,
        },
        startWait(node, observed.service),
        nodeWait(node, name),
      ],
      {
        imperative: true,
        touches: ['k3s:kubeconfig', 'file:*', 'content:*'],
        after: {
          certificates: afterRenewal(node, observed.certificates),
          nodes: withReadyNode(node, name, observed.nodes),
        },
      },
    );
  },
});
