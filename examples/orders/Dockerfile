# Node.js runs TypeScript files without a loader.
FROM node:26-slim
ENV NODE_ENV=production
WORKDIR /app

# Copy the output of `npm pack` into this folder first. See README.md.
COPY package.json synod-*.tgz ./
RUN npm install --omit=dev --no-audit --no-fund ./synod-*.tgz \
  && npm cache clean --force \
  && install -d -o 1000 -g 1000 /data
COPY *.ts ./

# The image's user `node`, as a number, so that Kubernetes can verify `runAsNonRoot`.
USER 1000:1000
# A subfolder, because the root of a volume can contain `lost+found`. With DATABASE_URL, it is unused.
ENV DATA=/data/orders HOST=0.0.0.0 PORT=8080
VOLUME /data
EXPOSE 8080
# Without a shell or npm in between, SIGTERM reaches Node.js.
CMD ["node", "server.ts"]
