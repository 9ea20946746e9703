import type { HostFacts } from '../../ansible/facts/host.ts';
import type { KernelModuleState } from '../../ansible/facts/kernel-module.ts';
import type { InstalledKernels } from './facts/installed-kernels.ts';

export interface KernelFacts {
  readonly facts: HostFacts;
  readonly bridge: KernelModuleState;
  readonly vxlan: KernelModuleState;
  readonly kernels?: InstalledKernels | undefined;
}

export interface KernelOptions {
  readonly allowReboot: boolean;
  /** A node is never rebooted here, because that would stop all of them at once. */
  readonly isNode: boolean;
  readonly isOffline: boolean;
}

/** What fleet does about missing kernel modules, or else what the user can do. */
export type KernelRemedy =
  | { readonly because: string; readonly install: readonly string[]; readonly reboots: boolean }
  | { readonly because: string; readonly fix: string; readonly isFatal: boolean };

/** `undefined` if neither the running kernel nor the next boot's kernel needs anything. */
export function kernelRemedy(observed: KernelFacts, options: KernelOptions): KernelRemedy | undefined {
  const { facts, kernels: { next, available } = {} } = observed;
  const missing = [
    ...(observed.bridge === 'missing' ? ['br_netfilter'] : []),
    ...(observed.vxlan === 'missing' ? ['vxlan'] : []),
  ];
  const canInstall = (name: string | undefined): name is string =>
    name !== undefined && !options.isOffline && available?.includes(name) !== false;
  const forNext = next && packageWith({ ...facts, kernel: next.release }, next.missing);
  const alsoNext = canInstall(forNext) ? [forNext] : [];
  if (missing.length === 0) {
    if (next === undefined || forNext === undefined) return undefined;
    const because = `the kernel of the next boot, ${next.release}, has no ${next.missing.join(', ')}`;
    return alsoNext.length > 0
      ? { because, install: alsoNext, reboots: false }
      : { because, fix: `Install ${forNext} before the host reboots.`, isFatal: false };
  }
  const because = `the kernel has no ${missing.join(', ')}`;
  const mayReboot = options.allowReboot && !options.isNode;
  const forRunning = packageWith(facts, missing);
  const helpsToReboot =
    forRunning === undefined
      ? facts.rebootPending
      : next !== undefined && (forNext === undefined || canInstall(forNext));
  if (mayReboot && helpsToReboot)
    return { because: `${because}, and a reboot is pending`, install: alsoNext, reboots: true };
  if (canInstall(forRunning)) return { because, install: [forRunning, ...alsoNext], reboots: false };
  const orAllow = options.isNode ? '' : ', or set allow_reboot: true';
  if (forRunning === undefined) {
    // Only flannel's default backend needs vxlan.
    if (!missing.includes('br_netfilter')) return undefined;
    const fix = facts.rebootPending
      ? `Reboot the host into the installed kernel${orAllow}.`
      : 'Install the package with the modules of the running kernel, or a kernel that has them. In a container, load them on its host.';
    return { because, fix, isFatal: true };
  }
  if (options.isOffline)
    return {
      because: `${because}, and with airgap_dir fleet does not download its package`,
      fix: `Install ${forRunning} on the host, from the installation medium or your mirror.`,
      isFatal: true,
    };
  const gone = `${because}, and the repositories do not have ${forRunning}`;
  const { name, version } = kernelPackageOf(facts.kernel);
  const newest = newestVersion(available ?? [], `${name}-modules-extra-`, version);
  if (mayReboot && newest !== undefined)
    return {
      because: gone,
      install: [`${name}-${newest}`, `${name}-modules-extra-${newest}`],
      reboots: true,
    };
  return {
    because: gone,
    fix:
      newest === undefined
        ? `Enable the repository that has ${name}-modules-extra (BaseOS).`
        : `Run "dnf install ${name}-${newest} ${name}-modules-extra-${newest}" on the host and reboot it${orAllow}.`,
    isFatal: true,
  };
}

/** The package with the missing modules for a kernel, if there is one. */
export function packageWith(facts: HostFacts, missing: readonly string[]): string | undefined {
  const family = [facts.os.id, ...facts.os.like];
  const is = (...names: readonly string[]): boolean => names.some((name) => family.includes(name));
  if (missing.includes('br_netfilter') && is('rhel', 'fedora', 'centos')) {
    const { name, version } = kernelPackageOf(facts.kernel);
    return `${name}-modules-extra-${version}`;
  }
  const isPiKernel = facts.kernel.endsWith('-raspi');
  return missing.includes('vxlan') && isPiKernel && is('ubuntu')
    ? `linux-modules-extra-${facts.kernel}`
    : undefined;
}

/** `6.12.0-55.el10.aarch64+64k` is a version of the RPM `kernel-64k`. */
function kernelPackageOf(release: string): { readonly name: string; readonly version: string } {
  const [version = '', variant] = release.split('+');
  const base = /uek/.test(version) ? 'kernel-uek' : 'kernel';
  return { name: variant ? `${base}-${variant.replaceAll('_', '-')}` : base, version };
}

/** The highest version among the packages that begin with `prefix`, if it is above `than`. */
function newestVersion(packages: readonly string[], prefix: string, than: string): string | undefined {
  const compare = (one: string, other: string): number => one.localeCompare(other, 'en', { numeric: true });
  return packages
    .flatMap((one) => (one.startsWith(prefix) ? [one.slice(prefix.length)] : []))
    .filter((version) => compare(version, than) > 0)
    .sort(compare)
    .at(-1);
}
