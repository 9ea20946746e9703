/** The files in dist/ that the build generates from the bundled packages. Scanners find a CycloneDX file by its extension. */
export const licenseFiles = { text: 'LICENSES.txt', sbom: 'sbom.cdx.json' } as const;
