import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { FleetError, usageError } from '../../../core/errors.ts';
import { Secret } from '../../../core/secrets/secret.ts';
import type { ControlFact } from '../../../engine/fact.ts';
import { plainTextOf } from '../../rules/local-text.ts';
import type { CaDefect } from '../error-codes.ts';
import { caExpired, caFileInvalid, casNotFound } from '../error-codes.ts';
import {
  type AuthorityName,
  authorityNames,
  type Bundle,
  certificateTexts,
  isRoot,
  rootReached,
} from '../rules/authorities.ts';

interface CustomCa {
  /** The PEM content of its certificate file. */
  readonly text: string;
  /** Includes its root. */
  readonly bundle: Bundle;
  readonly root: X509Certificate;
  readonly key: Secret;
}

/** Validated CAs on the control node: the keys match the certificates, and none has expired. */
export interface CustomCas {
  /** Has the same files as `server/tls`. */
  readonly folder: string;
  readonly authorities: ReadonlyMap<AuthorityName, CustomCa>;
  /** Signs the tokens of service accounts. Without it k3s generates one. */
  readonly serviceKey: Secret | undefined;
}

/** k3s' example script writes to the subdirectory `server/tls`. */
const below = ['', 'tls', 'server/tls'];

/**
 * Reads custom CAs in the layout that k3s documents.
 * @param candidates possible paths of the directory, in order of preference
 * @throws FleetError CA_FOLDER if a file is missing or invalid
 * @see https://docs.k3s.io/cli/certificate#using-custom-ca-certificates
 */
export function readCustomCas(candidates: readonly string[]): ControlFact<CustomCas> {
  return {
    key: `own-authorities:${candidates.join(':')}`,
    read: async () => {
      const places = candidates.flatMap((folder) => below.map((part) => join(folder, part)));
      for (const folder of places) {
        if ((await textOf(join(folder, 'server-ca.crt'))) === undefined) continue;
        const read = authorityNames.map(async (name) => [name, await authorityIn(folder, name)] as const);
        const authorities = new Map(await Promise.all(read));
        const service = await textOf(join(folder, 'service.key'));
        return { folder, authorities, serviceKey: service === undefined ? undefined : new Secret(service) };
      }
      const [folder = ''] = candidates;
      throw usageError({ ...casNotFound({ folder, searched: places }), where: { file: folder } });
    },
  };
}

export const noCustomCas: ControlFact<undefined> = {
  key: 'own-authorities:',
  read: async () => undefined,
};

async function authorityIn(folder: string, name: AuthorityName): Promise<CustomCa> {
  const where = { file: folder };
  const invalid = (defect: CaDefect, cause?: unknown): FleetError =>
    usageError({ ...caFileInvalid({ folder, name, defect }), where, cause });
  const [text, key] = [await textOf(join(folder, `${name}.crt`)), await textOf(join(folder, `${name}.key`))];
  if (text === undefined) throw invalid('certificate-missing');
  if (key === undefined) throw invalid('key-missing');
  let bundle: Bundle;
  try {
    bundle = certificateTexts(text).map((each) => new X509Certificate(each));
  } catch (cause) {
    throw invalid('not-pem', cause);
  }
  const [authority] = bundle;
  if (authority === undefined) throw invalid('empty');
  if (!authority.ca) throw invalid('not-a-ca');
  try {
    if (!authority.checkPrivateKey(createPrivateKey(key))) throw invalid('other-key');
  } catch (cause) {
    if (cause instanceof FleetError) throw cause;
    throw invalid('key-unreadable');
  }
  const root = rootReached(bundle, bundle.filter(isRoot));
  if (root === undefined) throw invalid('no-root');
  const expired = bundle.find(({ validTo }) => new Date(validTo).getTime() < Date.now());
  if (expired !== undefined)
    throw usageError({ ...caExpired({ folder, name, validTo: expired.validTo }), where });
  return { text, bundle, root, key: new Secret(key) };
}

function textOf(path: string): Promise<string | undefined> {
  return readFile(path).then(
    (bytes) => plainTextOf(bytes, path),
    () => undefined,
  );
}
