import { argumentsOf, text } from '../../ansible/steps/arguments.ts';
import { type ShellScript, sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, askControl } from '../../engine/fact.ts';
import { hostless } from '../../engine/phrase.ts';
import { change, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { caRotationFolder, type StagedCas, stagedCas } from '../facts/ca-rotation.ts';
import type { InUse } from '../facts/in-use.ts';
import { admittedStep } from '../history/admitted-step.ts';
import { ownServerOf } from '../node/own-server.ts';
import { askIdentities } from '../node/record-writes.ts';
import { rootFile } from '../node/root-files.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { askService } from '../node-view/queries.ts';
import type { ObservedIdentities } from '../planner/cluster-identity.ts';
import { ownServerCommand } from '../rules/own-server.ts';
import { writeCustomCas } from './authorities.ts';
import { type CustomCas, noCustomCas, readCustomCas } from './facts/custom-cas.ts';
import { closeRotation, openRotation, phaseOn, type RotationScripts } from './rotation-record.ts';
import { tokenHashOf } from './rules/authorities.ts';

const args = argumentsOf([], {
  path: text(
    'A local directory with the new CAs, with the file names that k3s documents. Default: the server creates them.',
  ),
});

interface Observed {
  readonly service: InUse;
  readonly staged: StagedCas;
  readonly identities: ObservedIdentities;
  readonly own: CustomCas | undefined;
}

/** As in k3s' example script. CAs that k3s itself creates are valid for ten years. */
const validDays = 7300;

/**
 * As k3s documents: a new self-signed root that the old root cross-signs, and below it the issuing CA. Clients that trust the old root
 * accept the new certificates until the old root expires. The keys are created on the server, and leave it only through the datastore,
 * where k3s encrypts them.
 * @see https://docs.k3s.io/cli/certificate#rotating-self-signed-ca-certificates
 */
export const k3sCaRotationStep = k3sStep<typeof args, Observed>({
  name: 'k3s_ca_rotation',
  nodeEffect: 'live',
  summary:
    'The datastore of the cluster contains new certificate authorities, signed by the old ones or taken from `path`. Servers use them after a restart, and `server/token` of this server contains the hash of the new one. Until `k3s_ca_rotation_end` the step creates no others.',
  does: hostless('load new CAs into the datastore'),
  args,
  examples: ['- k3s_ca_rotation:\n', '- k3s_ca_rotation: {path: /home/me/ca}\n'],
  look({ path }, host) {
    const node = k3sNode(host);
    return {
      service: askService(node),
      staged: ask(stagedCas(node.settings.k3sServerLocation)),
      identities: askIdentities(node),
      own: askControl(path === undefined ? noCustomCas : readCustomCas([path])),
    };
  },
  plan({ service, staged, identities, own }, _args, host): Plan<Observed> {
    const node = k3sNode(host);
    const folder = node.settings.k3sServerLocation;
    if (phaseOn(identities, 'ca', host.name) === 'loaded')
      return unchanged('the new CAs are in the datastore, and nodes are getting them');
    if (service.state !== 'active')
      return refuse(`k3s does not run on ${host.name}`, 'Start the servers first: fleet start.');
    const record = openRotation(identities, 'ca', host.name);
    if ('verdict' in record) return record;
    const make: Action = {
      kind: 'run',
      what: 'create new authorities, signed by the old ones',
      danger: 'none',
      survives: true,
      deadlineMs: 120_000,
      script: createCasScript(folder),
    };
    const load = {
      kind: 'run',
      what: 'let k3s check them and write them to the datastore',
      subject: dangerSubject('ca-rotation'),
      survives: true,
      deadlineMs: 120_000,
      script: loadCasScript(node, record),
    } as const satisfies Action;
    if (own !== undefined) {
      return change(
        `the cluster will use the CAs in ${own.folder}`,
        [...stageCustomCas(own, folder), load, ...record.others],
        {
          touches: ['k3s:server-data:*', 'k3s:authorities:*'],
          after: { staged: 'other', identities: record.identities },
        },
      );
    }
    return change(
      staged === 'made' ? 'the new CAs exist, but are not in the datastore yet' : 'new CAs were requested',
      staged === 'made' ? [load, ...record.others] : [make, load, ...record.others],
      { touches: ['k3s:server-data:*'], after: { staged: 'other', identities: record.identities } },
    );
  },
});

/**
 * Removes the files of earlier attempts, which k3s would also read. The new files get no `made` marker, so that a later run without
 * `--path` does not use CAs that k3s has rejected.
 */
function stageCustomCas(own: CustomCas, folder: string): readonly [Action, ...Action[]] {
  const staged = caRotationFolder(folder);
  const service = `${folder}/server/tls/service.key`;
  const root = own.authorities.get('server-ca')?.root;
  return [
    { kind: 'remove', path: staged, recursive: true, danger: 'none' },
    ...writeCustomCas(own, `${staged}/tls`),
    // It signs the tokens of service accounts, which this rotation does not change.
    {
      kind: 'run',
      what: 'keep the key of service accounts',
      subject: dangerSubject('service-account-key-copy'),
      script: sh`umask 077; if [ -r ${service} ]; then cp ${service} ${`${staged}/tls/service.key`}; fi`,
    },
    rootFile(`${staged}/root.sha256`, `${root === undefined ? '' : tokenHashOf(root)}\n`),
  ];
}

/** Avoids `openssl ca`, whose database would need a separate directory. */
function createCasScript(folder: string): ShellScript {
  const staged = caRotationFolder(folder);
  return sh`umask 077; set -e
command -v openssl > /dev/null || { echo 'openssl is not installed' >&2; exit 1; }
rm -rf ${staged}; mkdir -p ${`${staged}/tls/etcd`} ${`${staged}/work/etcd`}
cd ${`${staged}/work`}
cat > extensions <<'END'
[req]
distinguished_name = name
[name]
[authority]
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid:always
basicConstraints = critical, CA:true
keyUsage = critical, digitalSignature, keyEncipherment, keyCertSign
END
now=$(date +%s)
# A single certificate is its own root. In a longer bundle the second one is the root.
first() { sed -n '1,/-----END /p' "$1"; }
second() { awk '/-----BEGIN /{n++} n==2' "$1"; }
sign() { openssl x509 -req -sha256 -days ${String(validDays)} -set_serial "0x$(openssl rand -hex 8)" -extfile extensions -extensions authority "$@"; }
for type in server-ca client-ca request-header-ca etcd/peer-ca etcd/server-ca; do
  was=${`${folder}/server/tls`}/$type
  [ -r "$was.crt" ] && [ -r "$was.key" ] || { echo "$was.crt or its key is not there" >&2; exit 1; }
  if [ "$(grep -c 'BEGIN CERTIFICATE' "$was.crt")" -gt 1 ]; then
    second "$was.crt" > "$type-old.pem"; second "$was.key" > "$type-old.key"
  else first "$was.crt" > "$type-old.pem"; cat "$was.key" > "$type-old.key"; fi
  public=$(openssl x509 -in "$type-old.pem" -noout -pubkey)
  [ "$(openssl pkey -in "$type-old.key" -pubout 2> /dev/null)" = "$public" ] ||
    { echo "the root of $was.crt has no key here: its authorities were not made by k3s, and are rotated by hand" >&2; exit 1; }
  name=k3s-$(echo "$type" | tr / -)
  openssl ecparam -name prime256v1 -genkey -noout -out "$type-root.key"
  openssl req -x509 -new -sha256 -days ${String(validDays)} -subj "/CN=$name-root@$now" -key "$type-root.key" -config extensions -extensions authority -out "$type-root.pem"
  openssl req -new -subj "/CN=$name-root@$now" -key "$type-root.key" -config extensions > request
  sign -in request -CA "$type-old.pem" -CAkey "$type-old.key" -out "$type-crossed.pem"
  openssl ecparam -name prime256v1 -genkey -noout -out "$type.key"
  openssl req -new -subj "/CN=$name@$now" -key "$type.key" -config extensions > request
  sign -in request -CA "$type-root.pem" -CAkey "$type-root.key" -out "$type.pem"
  cat "$type.pem" "$type-root.pem" "$type-crossed.pem" "$type-old.pem" > "../tls/$type.crt"
  cat "$type.key" "$type-root.key" > "../tls/$type.key"
done
# It signs the tokens of service accounts, which this rotation does not change.
if [ -r ${`${folder}/server/tls/service.key`} ]; then cp ${`${folder}/server/tls/service.key`} ../tls/service.key; fi
openssl x509 -in server-ca-root.pem -outform DER > root.der
sum=$(sha256sum < root.der); echo "\${sum%% *}" > ../root.sha256
cd ..; rm -rf work; touch made; sync`;
}

/**
 * Writes the hash of the new root to the token, as k3s does at its next start, so that this node can use it in that
 * start. Without `rotateCaRenewsServingCertificate`, k3s would not try to renew the certificate on its API port.
 */
function loadCasScript(node: K3sNodeView, record: RotationScripts): ShellScript {
  const folder = node.settings.k3sServerLocation;
  const staged = caRotationFolder(folder);
  const token = `${folder}/server/token`;
  return sh`umask 077; set -e
sum=$(cat ${`${staged}/root.sha256`})
${record.begun}
${ownServerCommand(ownServerOf(node), 'certificate', 'rotate-ca', `--path=${staged}`)} || {
  code=$?
  ${record.refused}
  exit "$code"
}
touch ${`${folder}/server/tls/dynamic-cert-regenerate`}
sed "s/^K10[0-9a-f]*::/K10$sum::/" ${token} > ${`${token}.fleet-new`}
mv ${`${token}.fleet-new`} ${token}
sync
${record.loaded}`;
}

interface ObservedRotation {
  readonly staged: StagedCas;
  readonly identities: ObservedIdentities;
}

export const k3sCaRotationEndStep = nodeStep<ObservedRotation>({
  name: 'k3s_ca_rotation_end',
  nodeEffect: 'live',
  summary:
    'All nodes have the new CAs. The files that the rotation used are removed, and the next `k3s_ca_rotation` creates new ones.',
  does: hostless('finish the CA rotation'),
  look: (node) => ({
    staged: ask(stagedCas(node.settings.k3sServerLocation)),
    identities: askIdentities(node),
  }),
  plan(observed, node): Plan<ObservedRotation> {
    const { actions, identities } = closeRotation(observed.identities, 'ca', node.host);
    if (actions.length === 0 && observed.staged === 'none')
      return unchanged('there is no rotation to finish');
    const path = caRotationFolder(node.settings.k3sServerLocation);
    // First, or the next rotation would load these CAs again.
    return change(
      'all nodes have the new CAs',
      [{ kind: 'remove', path, recursive: true, danger: 'none' }, ...actions],
      {
        after: { staged: 'none', identities },
      },
    );
  },
});

export const k3sCaRotationOverStep = admittedStep({ name: 'k3s_ca_rotation_over', operation: 'rotate ca' });
