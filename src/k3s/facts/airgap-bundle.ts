import { type Static, Type } from '@sinclair/typebox';
import { FleetError } from '../../core/errors.ts';
import { fleetPlatforms } from '../../core/fleet-file.ts';
import { ifReadable } from '../../core/or-else.ts';
import { whyFailed } from '../../core/system-failure.ts';
import { parseImageName } from '../registries/rules/image-name.ts';
import { selinuxTargets } from '../rules/selinux-source.ts';
import { parseVersion } from '../rules/version.ts';
import { bundleIndexInvalid } from './error-codes.ts';
import { schemaProblem } from './schema-problem.ts';

/** The bundle index. It is written last, so a directory that has one is complete. */
export const bundleListName = 'bundle.json';

const sha256 = Type.String({ pattern: '^[0-9a-f]{64}$', description: 'In hexadecimal.' });
const release = Type.String({
  pattern: '^v\\d+\\.\\d+\\.\\d+(-[0-9A-Za-z.]+)?\\+k3s\\d+$',
  description: 'A k3s release, `v1.33.4+k3s1`.',
});
const architecture = Type.Union([Type.Literal('amd64'), Type.Literal('arm64'), Type.Literal('arm')]);

const bundleFile = Type.Object(
  {
    path: Type.String({
      description: 'Relative to the folder of the bundle, with `/`.',
      pattern: '^(?!/)(?!.*(^|/)\\.\\.?(/|$))[^\\\\\\x00-\\x1f]+$',
    }),
    kind: Type.Union(
      [
        'binary',
        'images',
        'install-script',
        'sums',
        'image',
        'chart',
        'manifest',
        'rpm',
        'rpm-key',
        'fleet',
      ].map((kind) => Type.Literal(kind)),
      {
        description:
          'The purpose of the file: `images` has the images of k3s itself, `image` an additional one; `chart` and `manifest` are for servers, `rpm` and `rpm-key` for hosts with SELinux. `fleet` is fleet itself, for the machine that runs it.',
      },
    ),
    version: Type.Optional(release),
    arch: Type.Optional(architecture),
    image: Type.Optional(Type.String({ description: 'The full name, for an `image`.' })),
    digest: Type.Optional(
      Type.String({
        pattern: '^sha256:[0-9a-f]{64}$',
        description: 'The digest of the manifest, for an `image` or a `chart` from a registry.',
      }),
    ),
    system: Type.Optional(
      Type.Union(
        selinuxTargets.map((target) => Type.Literal(target)),
        { description: 'The hosts that an `rpm` or `rpm-key` is for.' },
      ),
    ),
    platform: Type.Optional(
      Type.Union(
        fleetPlatforms.map((platform) => Type.Literal(platform)),
        { description: 'The machine that a `fleet` runs on.' },
      ),
    ),
    sizeBytes: Type.Integer({ minimum: 0 }),
    sha256,
    origin: Type.String({ description: 'The source of the file.' }),
  },
  { additionalProperties: false },
);

const bundleSchema = Type.Object(
  {
    format: Type.Union([Type.Literal(1), Type.Literal(2)], {
      description: 'The format of this list. fleet writes 2. Format 1 has no files of the kind `fleet`.',
    }),
    madeAt: Type.String({ description: 'UTC, in ISO 8601 format.' }),
    origin: Type.String({ description: 'The source of the releases.' }),
    versions: Type.Array(release, { description: 'Oldest first.' }),
    architectures: Type.Array(architecture),
    files: Type.Array(bundleFile),
  },
  { additionalProperties: false },
);

/** The content of `bundle.json`. */
export type AirgapBundle = Static<typeof bundleSchema>;
export type BundleFile = Static<typeof bundleFile>;

/** The JSON Schema of `bundle.json`, written to `schemas/airgap-bundle.schema.json`. */
export function airgapBundleJsonSchema(): object {
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'Airgap bundle of fleet',
    ...(JSON.parse(JSON.stringify(bundleSchema)) as object),
  };
}

/** Whether only `fleet airgap pull` writes to this path, so that the index must list the file. */
export function isBundleManaged(path: string): boolean {
  return /^(v\d|selinux\/)/.test(path);
}

/** @throws FleetError AIRGAP_BUNDLE with the first problem */
export function parseBundle(text: string, path: string): AirgapBundle {
  const invalid = (reason: string): FleetError =>
    new FleetError({ ...bundleIndexInvalid({ path, reason }), where: { file: path } });
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw invalid(whyFailed(error));
  }
  const problem = schemaProblem(bundleSchema, value);
  if (problem !== undefined) throw invalid(problem);
  const bundle = value as AirgapBundle;
  const [wrong] = invalidValues(bundle);
  if (wrong !== undefined) throw invalid(wrong);
  return bundle;
}

/** The problems that the schema does not describe. */
function invalidValues({ madeAt, versions, files }: AirgapBundle): readonly string[] {
  const named = [...versions, ...files.flatMap(({ version }) => version ?? [])];
  const images = files.flatMap(({ image }) => image ?? []);
  return [
    ...(Date.parse(madeAt) >= 0 ? [] : [`madeAt ${JSON.stringify(madeAt)} is not a time`]),
    ...named
      .filter((text) => parseVersion(text) === undefined)
      .map((text) => `${text} is not a version of k3s`),
    ...images
      .filter((text) => ifReadable(() => parseImageName(text)) === undefined)
      .map((text) => `${JSON.stringify(text)} is not the name of an image`),
  ];
}
