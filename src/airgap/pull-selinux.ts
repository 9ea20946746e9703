import { basename, join } from 'node:path';
import { dearmored, publicKeysOf } from '../core/archives/openpgp.ts';
import { FleetError } from '../core/errors.ts';
import { orElse } from '../core/or-else.ts';
import type { Web } from '../engine/http/web.ts';
import type { BundleFile } from '../k3s/facts/airgap-bundle.ts';
import { addressedFileName } from '../k3s/facts/airgap-charts.ts';
import { policyKeyUrl, policyRepository, type SelinuxTarget } from '../k3s/rules/selinux-source.ts';
import {
  invalidRpmFileName,
  invalidRpmKey,
  policyPackageMissing,
  rpmNotSigned,
  rpmRequirementUnmet,
  rpmSignatureWrong,
} from './error-codes.ts';
import { type PullContext, pullFile, saveText, settled, textFrom } from './pull-context.ts';
import { newestOf, packagesOf, type RpmPackage, satisfies } from './rpm-repository.ts';
import { rpmSignature, signingKeys } from './rpm-signature.ts';

/** The systems to fetch SELinux packages for, and the sources of the packages. */
export interface SelinuxRequest {
  readonly targets: readonly SelinuxTarget[];
  /** A mirror of Rancher's repositories: the URL above `centos/9`. */
  readonly policyUrl: string | undefined;
  /** The repository of the policy itself, for all systems, and its key: a URL or a local file. */
  readonly policy?: { readonly repository: string; readonly key: string | undefined } | undefined;
  /** Repositories of the distribution for each system: the URLs above `repodata`. */
  readonly distribution: ReadonlyMap<SelinuxTarget, readonly string[]>;
  /** Additional public keys: URLs or local files. */
  readonly keys: readonly string[];
}

const policy = 'k3s-selinux';
/** The dependencies of the policy. Hosts with active SELinux already have everything else. */
const dependencies = ['container-selinux', 'selinux-policy', 'selinux-policy-targeted'] as const;

/** Fetches k3s' SELinux policy and its dependencies into a directory for each system. @throws FleetErrors */
export async function pullSelinux(
  request: SelinuxRequest,
  web: Web,
  pull: PullContext,
): Promise<readonly BundleFile[]> {
  const files = await settled(
    request.targets.map(async (target) => {
      const packages = await pullPackages(request, target, web, pull);
      const keys = await pullKeys(request, target, web, pull);
      await checkSigners(target, packages, keys, pull);
      return [...packages, ...keys.map(({ file }) => file)];
    }),
  );
  return files.flat();
}

/**
 * Refuses packages that the nodes would refuse. Packages signed with an unknown key are left to the nodes, which have the keys of their
 * distribution.
 */
async function checkSigners(
  target: SelinuxTarget,
  packages: readonly BundleFile[],
  keys: readonly PulledKey[],
  pull: PullContext,
): Promise<void> {
  if (keys.length === 0) return;
  const known = keys.flatMap(({ text }) => signingKeys(text));
  for (const { path } of packages) {
    const name = basename(path);
    const signature = await rpmSignature(join(pull.folder, path), known);
    if (signature.verdict === 'none') throw new FleetError(rpmNotSigned({ target, file: name }));
    if (signature.verdict === 'wrong')
      throw new FleetError(rpmSignatureWrong({ target, file: name, reason: signature.because }));
    if (signature.verdict === 'foreign')
      pull.onNote(
        `${target}: ${name} is signed with key ${signature.keyId.toUpperCase()}, which was not given (--rpm-key): the nodes check it with the keys of their distribution`,
      );
    if (signature.verdict === 'unread')
      pull.onNote(`${target}: the nodes must check the signature of ${name}: ${signature.because}`);
  }
}

async function pullPackages(
  request: SelinuxRequest,
  target: SelinuxTarget,
  web: Web,
  pull: PullContext,
): Promise<readonly BundleFile[]> {
  const policyRepo = request.policy?.repository ?? policyRepository(target, request.policyUrl);
  const repositories = [policyRepo, ...(request.distribution.get(target) ?? [])];
  const names = new Set([policy, ...dependencies]);
  const lists = await settled(
    repositories.map((repository) => pull.limit(() => packagesOf(web, repository, names))),
  );
  const newest = newestOf(lists.flat().filter(({ arch }) => arch === 'noarch'));
  if (!newest.has(policy)) {
    throw new FleetError(policyPackageMissing({ target, repository: policyRepo, name: policy }));
  }
  checkRelations(target, newest);
  const missing = dependencies.filter((name) => !newest.has(name));
  if (missing.length > 0) {
    pull.onNote(
      `${target}: the repositories do not have ${missing.join(', ')}: the nodes must have them already, or add a repository of the distribution with --rpm-repo ${target}=URL`,
    );
  }
  return settled(
    [...newest.values()].map(async ({ url, sha256 }) => {
      const path = `selinux/${target}/${fileNameIn(target, url)}`;
      const file = { path, kind: 'rpm', system: target, sha256, origin: url } as const;
      return pullFile(pull, file, (at, onBytes) => web.file(url, at, sha256, onBytes));
    }),
  );
}

/** The file name of a package. The repository chooses it, so it must not be a path. */
function fileNameIn(target: SelinuxTarget, url: string): string {
  const name = orElse(() => addressedFileName(url), '');
  if (/^\w[\w.+~^-]{0,200}\.rpm$/.test(name)) return name;
  throw new FleetError(invalidRpmFileName({ target, url }));
}

/** Checks that the packages fulfil each other's requirements. Otherwise the nodes would refuse all of them. */
function checkRelations(target: SelinuxTarget, packages: ReadonlyMap<string, RpmPackage>): void {
  for (const each of packages.values()) {
    for (const requirement of each.requires) {
      const matches = [...packages.values()].map((other) => satisfies(other, requirement));
      if (matches.includes(true) || !matches.includes(false)) continue;
      throw new FleetError(rpmRequirementUnmet({ target, rpm: each, needs: requirement }));
    }
  }
}

/** A public key in the bundle. */
interface PulledKey {
  readonly file: BundleFile;
  readonly text: string;
}

async function pullKeys(
  request: SelinuxRequest,
  target: SelinuxTarget,
  web: Web,
  pull: PullContext,
): Promise<readonly PulledKey[]> {
  // A mirror may sign its packages with a different key.
  const keys = [
    ...(request.policyUrl === undefined ? [request.policy?.key ?? policyKeyUrl] : []),
    ...request.keys,
  ];
  if (keys.length === 0)
    pull.onNote(
      `${target}: there is no key, so neither fleet nor the nodes check the signatures of these packages`,
    );
  return settled(
    keys.map(async (from, index): Promise<PulledKey> => {
      const text = await textFrom(from, web, pull);
      if (publicKeysOf(dearmored(text)).length === 0)
        throw new FleetError(invalidRpmKey({ target, source: from }));
      const path = `selinux/${target}/RPM-GPG-KEY-${index + 1}.asc`;
      const file = { path, kind: 'rpm-key', system: target, origin: from } as const;
      return { file: await saveText(pull, file, text), text };
    }),
  );
}
