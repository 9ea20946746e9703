import { isIP } from 'node:net';
import { posix } from 'node:path';
import { commaParts } from '../../../core/words.ts';
import { normalAddresses } from '../../network/rules/cidr.ts';
import { componentFlags } from '../../rules/component-settings.ts';
import { configOf } from '../../rules/config-text.ts';
import { effectiveSetting, type SettingSources } from '../../rules/effective-setting.ts';
import { runsKubelet } from '../../rules/kubelet-kernel.ts';
import {
  binaryPath,
  configFolder,
  configPath,
  defaultDataFolder,
  kubeletFolder,
  type Role,
} from '../../rules/paths.ts';
import { isGeneratedByK3s } from './generated-files.ts';

export type RequirementKind =
  | 'interface'
  | 'address'
  | 'file'
  | 'directory'
  | 'socket'
  | 'program'
  /** A value of `default-runtime` that k3s has no program for. */
  | 'runtime'
  | 'group'
  | 'module'
  /** A directory on a mount without `noexec`. */
  | 'executable'
  /** A directory on a mount without `ro`. */
  | 'writable';

/** Something that a k3s setting names or implies, and that the host must provide. */
export interface Requirement {
  readonly kind: RequirementKind;
  readonly name: string;
  /** For messages: `flannel-iface`, `audit-policy-file in kube-apiserver-arg`. */
  readonly setting: string;
  /** False if the node works without it, and only the setting has no effect. */
  readonly isFatal: boolean;
  /** No setting can move this directory. */
  readonly isFixed?: true;
}

export interface NodeSetup {
  readonly role: Role;
  readonly sources: SettingSources;
  /** The servers' `flannel-backend`. */
  readonly flannelBackend: string | undefined;
  readonly hasEtcd: boolean;
  /** The text of registries.yaml. */
  readonly registries: string | undefined;
}

/** The host requirements of a node's settings, except for the files that k3s creates itself. */
export function hostRequirements(setup: NodeSetup): readonly Requirement[] {
  const { role, sources } = setup;
  const data = posix.resolve('/', effectiveSetting('data-dir', sources) ?? defaultDataFolder);
  return [
    ...networkRequirements(setup),
    ...pathRequirements(setup),
    ...componentRequirements(setup, data),
    ...runtimeRequirements(setup),
    ...mountRequirements(sources, data),
  ].filter(
    ({ kind, name }) =>
      // systemd replaces `$VARIABLE` and specifiers such as `%H` in arguments.
      !/[$%]/.test(name) && !(isPath(kind) && isGeneratedByK3s(name, role, data)),
  );
}

export function isPath(kind: RequirementKind): boolean {
  return kind === 'file' || kind === 'directory' || kind === 'socket';
}

/** No requirement for a setting without a value. */
function required(
  kind: RequirementKind,
  name: string | undefined,
  setting: string,
  isFatal = true,
): readonly Requirement[] {
  return name === undefined || name === '' ? [] : [{ kind, name, setting, isFatal }];
}

/** Services start in `/`. */
function absolute(path: string | undefined, workingDirectory = '/'): string | undefined {
  return path === undefined || path === '' ? undefined : posix.resolve(workingDirectory, path);
}

/** @param text addresses with commas between them; each may have a scheme and a port */
function addresses(text: string | undefined, setting: string, isFatal = true): readonly Requirement[] {
  return commaParts(text ?? '')
    .map((part) => /^(?:\w+:\/\/)?(?:\[(.+)\]|([\d.]+))(?::\d+)?\/?$/.exec(part)?.slice(1).join('') ?? part)
    .filter((address) => isIP(address) !== 0)
    .map(normalAddresses)
    .filter((address) => !/^(?:0\.0\.0\.0|::1?|127\..*)$/.test(address))
    .flatMap((address) => required('address', address, setting, isFatal));
}

function networkRequirements({ sources, flannelBackend }: NodeSetup): readonly Requirement[] {
  const value = (key: string): string | undefined => effectiveSetting(key, sources);
  const listeners = ['bind-address', 'apiserver-bind-address'].flatMap((key) => addresses(value(key), key));
  // k3s starts the VPN, whose address and interface then replace `node-ip` and `flannel-iface`.
  const vpn = ['vpn-auth', 'vpn-auth-file'].find((key) => value(key) !== undefined);
  if (vpn !== undefined) return [...listeners, ...required('program', 'tailscale', vpn)];
  const usesInterface = flannelBackend !== 'none' || value('node-ip') === undefined;
  const external = commaParts(normalAddresses(value('node-external-ip') ?? ''));
  const proxyMode = componentFlags('kube-proxy-arg', sources).get('proxy-mode');
  return [
    ...listeners,
    ...required('interface', usesInterface ? value('flannel-iface') : undefined, 'flannel-iface'),
    ...addresses(value('node-ip'), 'node-ip'),
    // It may be an address that a router translates.
    ...addresses(value('advertise-address'), 'advertise-address', false).filter(
      ({ name }) => !external.includes(name),
    ),
    // Not fatal, because preparing the host may install more modules.
    ...(flannelBackend?.startsWith('wireguard')
      ? required('module', 'wireguard', 'flannel-backend', false)
      : []),
    ...(proxyMode === 'ipvs' ? required('module', 'ip_vs', 'proxy-mode in kube-proxy-arg', false) : []),
  ];
}

/** Settings of k3s that name a path which it reads. @see https://docs.k3s.io/cli/server */
const pathSettings: readonly (readonly [setting: string, kind: RequirementKind, isFatal: boolean])[] = [
  ['token-file', 'file', true],
  ['agent-token-file', 'file', true],
  ['vpn-auth-file', 'file', true],
  ['datastore-cafile', 'file', true],
  ['datastore-certfile', 'file', true],
  ['datastore-keyfile', 'file', true],
  ['resolv-conf', 'file', true],
  ['private-registry', 'file', false],
  ['image-credential-provider-config', 'file', false],
  ['image-credential-provider-bin-dir', 'directory', false],
];

/** Variables that the libraries of k3s read. */
const fileVariables: readonly string[] = ['SSL_CERT_FILE', 'AWS_SHARED_CREDENTIALS_FILE', 'AWS_CONFIG_FILE'];

function pathRequirements({
  sources,
  hasEtcd,
  registries,
  flannelBackend,
}: NodeSetup): readonly Requirement[] {
  const value = (key: string): string | undefined => effectiveSetting(key, sources);
  const config = absolute(value('config') ?? sources.env.get('K3S_CONFIG_FILE'));
  const databaseFiles = (value('datastore-endpoint') ?? '').matchAll(
    /[?&](ssl(?:rootcert|cert|key))=(\/[^&]*)/g,
  );
  // The setting may also hold the certificate itself, in base64.
  const objectStoreCas = (value('etcd-s3-endpoint-ca') ?? '')
    .split(' ')
    .filter((word) => word.startsWith('/'));
  const group = value('write-kubeconfig-group');
  return [
    ...pathSettings.flatMap(([key, kind, isFatal]) => required(kind, absolute(value(key)), key, isFatal)),
    ...['flannel-conf', 'flannel-cni-conf'].flatMap((key) =>
      required('file', absolute(value(key)), key, flannelBackend !== 'none'),
    ),
    ...required('file', config === configPath ? undefined : config, 'config'),
    ...[...databaseFiles].flatMap(([, key, path]) => required('file', path, `${key} in datastore-endpoint`)),
    ...objectStoreCas.flatMap((path) => required('file', path, 'etcd-s3-endpoint-ca', false)),
    // k3s creates only its default directory for snapshots.
    ...(hasEtcd
      ? required('directory', absolute(value('etcd-snapshot-dir')), 'etcd-snapshot-dir', false)
      : []),
    ...fileVariables.flatMap((name) => required('file', absolute(sources.env.get(name)), name, false)),
    ...registryFiles(registries),
    ...required('group', /^\d+$/.test(group ?? '') ? undefined : group, 'write-kubeconfig-group', false),
  ];
}

function registryFiles(registries: string | undefined): readonly Requirement[] {
  const configs: Readonly<Record<string, unknown>> = Object(configOf(registries).configs);
  return Object.values(configs).flatMap((config) =>
    ['ca_file', 'cert_file', 'key_file'].flatMap((key) => {
      const path: unknown = Object(Object(config).tls)[key];
      return typeof path === 'string' && path.startsWith('/')
        ? required('file', path, `${key} in registries_config_yaml`, false)
        : [];
    }),
  );
}

const componentSettings: readonly string[] = [
  'kubelet-arg',
  'kube-proxy-arg',
  'kube-apiserver-arg',
  'kube-controller-manager-arg',
  'kube-scheduler-arg',
  'kube-cloud-controller-manager-arg',
  'etcd-arg',
];

/**
 * Flags with which a component reads a file when it starts. Files that it writes, such as `audit-log-path`, are not among them.
 * @see https://kubernetes.io/docs/reference/command-line-tools-reference/
 */
const fileFlags: ReadonlySet<string> = new Set(
  `admission-control-config-file audit-policy-file audit-webhook-config-file authentication-config
authentication-kubeconfig authentication-token-webhook-config-file authorization-config authorization-kubeconfig
authorization-policy-file authorization-webhook-config-file cert-file client-ca-file cloud-config
cluster-signing-cert-file cluster-signing-key-file config egress-selector-config-file encryption-provider-config
etcd-cafile etcd-certfile etcd-keyfile image-credential-provider-config key-file kubeconfig
kubelet-certificate-authority kubelet-client-certificate kubelet-client-key oidc-ca-file peer-ca-file peer-cert-file
peer-key-file peer-trusted-ca-file proxy-client-cert-file proxy-client-key-file requestheader-client-ca-file
resolv-conf root-ca-file service-account-key-file service-account-private-key-file service-account-signing-key-file
tls-cert-file tls-private-key-file token-auth-file tracing-config-file trusted-ca-file`.split(/\s+/),
);

const directoryFlags: ReadonlySet<string> = new Set(['config-dir', 'image-credential-provider-bin-dir']);

/** Flags with an address of the host, and whether the component exits if it cannot listen there. */
const addressFlags: ReadonlyMap<string, boolean> = new Map([
  ['address', true],
  ['bind-address', true],
  ['node-ip', true],
  ['listen-client-urls', true],
  ['listen-metrics-urls', true],
  ['listen-peer-urls', true],
  ['healthz-bind-address', false],
  ['metrics-bind-address', false],
]);

function componentRequirements({ role, sources, hasEtcd }: NodeSetup, data: string): readonly Requirement[] {
  // Source: `setupDataDirAndChdir` in pkg/server of k3s.
  const workingDirectory = role === 'server' ? `${data}/server` : '/';
  const isUsed = (component: string): boolean =>
    component === 'etcd-arg' ? hasEtcd : component !== 'kubelet-arg' || runsKubelet(sources);
  return componentSettings.filter(isUsed).flatMap((component) =>
    [...componentFlags(component, sources)].flatMap(([flag, value]) => {
      const setting = `${flag} in ${component}`;
      if (fileFlags.has(flag)) return required('file', absolute(value, workingDirectory), setting);
      if (directoryFlags.has(flag)) return required('directory', absolute(value, workingDirectory), setting);
      if (flag === 'container-runtime-endpoint') return required('socket', socketPath(value), setting);
      const isFatal = addressFlags.get(flag);
      if (isFatal === undefined) return [];
      return addresses(value, setting, isFatal && component !== 'kube-proxy-arg');
    }),
  );
}

/** The values of `default-runtime`, with the program by which k3s detects each. Source: pkg/agent/containerd/runtimes.go of k3s. */
export const runtimePrograms: ReadonlyMap<string, string> = new Map([
  ['crun', 'crun'],
  ['nvidia', 'nvidia-container-runtime'],
  ['nvidia-cdi', 'nvidia-container-runtime.cdi'],
  ['nvidia-experimental', 'nvidia-container-runtime-experimental'],
  ['spin', 'containerd-shim-spin-v2'],
  ...['lunatic', 'slight', 'wasmedge', 'wasmer', 'wasmtime', 'wws'].map(
    (name) => [name, `containerd-shim-${name}-v1`] as const,
  ),
]);

const snapshotterPrograms: ReadonlyMap<string, string> = new Map([
  ['fuse-overlayfs', 'mount.fuse3'],
  ['nix', 'nix-store'],
  ['zfs', 'zfs'],
]);

function runtimeRequirements({ sources }: NodeSetup): readonly Requirement[] {
  if (!runsKubelet(sources)) return [];
  const value = (key: string): string | undefined => effectiveSetting(key, sources);
  const sockets = ['container-runtime-endpoint', 'image-service-endpoint'].flatMap((key) =>
    required('socket', socketPath(value(key)), key),
  );
  if (value('container-runtime-endpoint') !== undefined) return sockets;
  if (value('docker') === 'true')
    return [...sockets, ...required('socket', '/var/run/docker.sock', 'docker')];
  const runtime = value('default-runtime');
  const program = runtimePrograms.get(runtime ?? '');
  const snapshotter = value('snapshotter');
  return [
    ...sockets,
    ...(program === undefined
      ? required('runtime', runtime, 'default-runtime')
      : required('program', program, `default-runtime: ${runtime}`)),
    ...required('program', snapshotterPrograms.get(snapshotter ?? ''), `snapshotter: ${snapshotter}`),
  ];
}

/** The path in `unix:///run/crio/crio.sock`; `undefined` for an endpoint on the network. */
function socketPath(endpoint: string | undefined): string | undefined {
  return /^(?:unix:\/\/)?(\/.*)$/.exec(endpoint ?? '')?.[1];
}

function mountRequirements(sources: SettingSources, data: string): readonly Requirement[] {
  const kubeletRoot = componentFlags('kubelet-arg', sources).get('root-dir') ?? kubeletFolder;
  return [
    // k3s unpacks its programs to this directory and runs them from there.
    ...required('executable', posix.join(data, 'data'), 'data-dir'),
    ...required('writable', data, 'data-dir'),
    {
      kind: 'executable',
      name: posix.dirname(binaryPath),
      setting: 'the k3s binary',
      isFatal: true,
      isFixed: true,
    },
    { kind: 'writable', name: configFolder, setting: 'the k3s configuration', isFatal: true, isFixed: true },
    ...(runsKubelet(sources) ? required('writable', absolute(kubeletRoot), 'root-dir in kubelet-arg') : []),
    ...['default-local-storage-path', 'etcd-snapshot-dir'].flatMap((key) =>
      required('writable', absolute(effectiveSetting(key, sources)), key, false),
    ),
  ];
}
