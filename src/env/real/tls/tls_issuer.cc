#include "env/real/tls/tls_issuer.h"

#include <openssl/bn.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <algorithm>

#include "base/check.h"

namespace vlog::env {
namespace {

constexpr int kSerialBits = 127;
constexpr int kVersion3 = 2;

std::string TextOf(BIO* bio) {
  char* data = nullptr;
  auto size = static_cast<size_t>(BIO_get_mem_data(bio, &data));
  return std::string(data, size);
}

std::string PemOf(X509* certificate) {
  BioPtr out(BIO_new(BIO_s_mem()));
  PEM_write_bio_X509(out.get(), certificate);
  return TextOf(out.get());
}

std::string PemOf(EVP_PKEY* key) {
  BioPtr out(BIO_new(BIO_s_mem()));
  PEM_write_bio_PKCS8PrivateKey(out.get(), key, nullptr, nullptr, 0, nullptr, nullptr);
  return TextOf(out.get());
}

KeyPtr NewKey() {
  KeyPtr key(EVP_EC_gen("P-256"));
  VLOG_CHECK(key != nullptr, "OpenSSL makes keys");
  return key;
}

std::unique_ptr<X509_NAME, Freed<X509_NAME_free>> CommonName(const std::string& text) {
  std::unique_ptr<X509_NAME, Freed<X509_NAME_free>> name(X509_NAME_new());
  X509_NAME_add_entry_by_txt(
      name.get(), "CN", MBSTRING_UTF8, reinterpret_cast<const unsigned char*>(text.data()),
      static_cast<int>(std::min<size_t>(text.size(), ub_common_name)), -1, 0);
  return name;
}

// `authority`: what vouches for it, or the certificate itself.
void AddExtension(X509* certificate, X509* authority, int kind, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, authority, certificate, nullptr, nullptr, 0);
  X509_EXTENSION* extension = X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str());
  VLOG_CHECK(extension != nullptr, "OpenSSL knows the extension");
  X509_add_ext(certificate, extension, -1);
  X509_EXTENSION_free(extension);
}

GENERAL_NAMES* NamesOf(const std::vector<std::string>& uris) {
  GENERAL_NAMES* names = GENERAL_NAMES_new();
  auto add = [names](int type, const std::string& text) {
    ASN1_IA5STRING* value = ASN1_IA5STRING_new();
    ASN1_STRING_set(value, text.data(), static_cast<int>(text.size()));
    GENERAL_NAME* name = GENERAL_NAME_new();
    GENERAL_NAME_set0_value(name, type, value);
    sk_GENERAL_NAME_push(names, name);
  };
  for (const std::string& uri : uris) add(GEN_URI, uri);
  // For who reads a node's pages over HTTPS and checks its host: node-3. Nothing here looks at it.
  StatusOr<Certificate> whose = ParseUris(uris);
  if (whose.ok() && whose->kind == PeerKind::kNode) add(GEN_DNS, "node-" + whose->name);
  return names;
}

void AddNames(X509* certificate, const std::vector<std::string>& uris) {
  if (uris.empty()) return;
  GENERAL_NAMES* names = NamesOf(uris);
  X509_add1_ext_i2d(certificate, NID_subject_alt_name, names, 0, 0);
  GENERAL_NAMES_free(names);
}

X509Ptr NewCertificate(EVP_PKEY* key, const std::string& subject, Validity validity) {
  X509Ptr certificate(X509_new());
  X509_set_version(certificate.get(), kVersion3);
  BIGNUM* serial = BN_new();
  BN_rand(serial, kSerialBits, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY);
  BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(certificate.get()));
  BN_free(serial);
  ASN1_TIME_set(X509_getm_notBefore(certificate.get()), validity.begins.unix_millis / 1000);
  ASN1_TIME_set(X509_getm_notAfter(certificate.get()), validity.ends.unix_millis / 1000);
  X509_set_subject_name(certificate.get(), CommonName(subject).get());
  X509_set_pubkey(certificate.get(), key);
  return certificate;
}

std::string AuthorityUri(ClusterId cluster) {
  return absl::StrFormat("vlog://%016x/ca", cluster.value());
}

StatusOr<X509RequestPtr> ReadRequest(const std::string& text) {
  BioPtr reader(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
  X509RequestPtr request(PEM_read_bio_X509_REQ(reader.get(), nullptr, nullptr, nullptr));
  bool signed_by_key = request != nullptr &&
                       X509_REQ_verify(request.get(), X509_REQ_get0_pubkey(request.get())) == 1;
  ERR_clear_error();
  if (!signed_by_key)
    return absl::InvalidArgumentError("not a valid certificate signing request in PEM format");
  return request;
}

}  // namespace

Authority Authority::New(ClusterId cluster, Validity validity) {
  return WithKey(cluster, NewKey(), validity);
}

Authority Authority::Renewed(Validity validity) const {
  EVP_PKEY_up_ref(key_.get());
  return WithKey(cluster_, KeyPtr(key_.get()), validity);
}

Authority Authority::WithKey(ClusterId cluster, KeyPtr key, Validity validity) {
  Authority authority;
  authority.cluster_ = cluster;
  authority.key_ = std::move(key);
  std::string subject = absl::StrFormat("VirtualLog %016x", cluster.value());
  authority.certificate_ = NewCertificate(authority.key_.get(), subject, validity);
  X509* made = authority.certificate_.get();
  X509_set_issuer_name(made, X509_get_subject_name(made));
  AddExtension(made, made, NID_basic_constraints, "critical,CA:TRUE,pathlen:0");
  AddExtension(made, made, NID_key_usage, "critical,keyCertSign,cRLSign");
  AddExtension(made, made, NID_subject_key_identifier, "hash");
  AddNames(made, {AuthorityUri(cluster)});
  X509_sign(made, authority.key_.get(), EVP_sha256());
  return authority;
}

StatusOr<Authority> Authority::Read(const KeyPair& pair) {
  StatusOr<std::vector<X509Ptr>> certificates = ReadCertificates(pair.certificate);
  VLOG_RETURN_IF_ERROR(certificates);
  StatusOr<KeyPtr> key = ReadKey(pair.key);
  VLOG_RETURN_IF_ERROR(key);
  // ca.crt may hold several; the key belongs to one of them, or to one and its renewals.
  std::stable_sort(certificates->begin(), certificates->end(), [](const auto& a, const auto& b) {
    return Describe(a.get()).ends > Describe(b.get()).ends;
  });
  for (X509Ptr& each : *certificates) {
    bool fits = X509_check_private_key(each.get(), key->get()) == 1;
    ERR_clear_error();
    if (!fits) continue;
    StatusOr<ClusterId> cluster = ClusterOfAuthority(Describe(each.get()));
    VLOG_RETURN_IF_ERROR(cluster);
    Authority authority;
    authority.cluster_ = *cluster;
    authority.certificate_ = std::move(each);
    authority.key_ = *std::move(key);
    return authority;
  }
  return absl::InvalidArgumentError("the CA's key does not match its certificate");
}

KeyPair Authority::pair() const { return {PemOf(certificate_.get()), PemOf(key_.get())}; }

std::string Authority::Certify(EVP_PKEY* key, const std::vector<std::string>& uris,
                               Validity validity) const {
  validity.ends = std::min(validity.ends, Describe(certificate_.get()).ends);
  StatusOr<Certificate> whose = ParseUris(uris);
  X509Ptr made = NewCertificate(key, whose.ok() ? NameOf(*whose) : "nobody", validity);
  X509_set_issuer_name(made.get(), X509_get_subject_name(certificate_.get()));
  AddExtension(made.get(), certificate_.get(), NID_basic_constraints, "critical,CA:FALSE");
  AddExtension(made.get(), certificate_.get(), NID_key_usage, "critical,digitalSignature");
  AddExtension(made.get(), certificate_.get(), NID_ext_key_usage, "serverAuth,clientAuth");
  AddExtension(made.get(), certificate_.get(), NID_authority_key_identifier, "keyid");
  AddNames(made.get(), uris);
  X509_sign(made.get(), key_.get(), EVP_sha256());
  return PemOf(made.get());
}

KeyPair Authority::Issue(const std::vector<std::string>& uris, Validity validity) const {
  KeyPtr key = NewKey();
  return {Certify(key.get(), uris, validity), PemOf(key.get())};
}

StatusOr<std::string> Authority::Sign(const std::string& request, Validity validity) const {
  StatusOr<Certificate> whose = NameIn(request);
  VLOG_RETURN_IF_ERROR(whose);
  if (whose->cluster != cluster_) {
    return absl::InvalidArgumentError(absl::StrFormat(
        "the signing request is for cluster %016x, but this CA is for cluster %016x",
        whose->cluster.value(), cluster_.value()));
  }
  StatusOr<X509RequestPtr> read = ReadRequest(request);
  VLOG_RETURN_IF_ERROR(read);
  return Certify(X509_REQ_get0_pubkey(read->get()), {UriOf(*whose)}, validity);
}

Request NewRequest(const std::string& uri) { return *NewRequest(uri, PemOf(NewKey().get())); }

StatusOr<Request> NewRequest(const std::string& uri, const std::string& key_text) {
  StatusOr<KeyPtr> read = ReadKey(key_text);
  VLOG_RETURN_IF_ERROR(read);
  KeyPtr key = *std::move(read);
  X509RequestPtr request(X509_REQ_new());
  StatusOr<Certificate> whose = ParseUri(uri);
  VLOG_CHECK(whose.ok(), "a request is for somebody");
  X509_REQ_set_subject_name(request.get(), CommonName(NameOf(*whose)).get());
  X509_REQ_set_pubkey(request.get(), key.get());
  STACK_OF(X509_EXTENSION)* extensions = nullptr;
  GENERAL_NAMES* names = NamesOf({uri});
  X509V3_add1_i2d(&extensions, NID_subject_alt_name, names, 0, 0);
  GENERAL_NAMES_free(names);
  X509_REQ_add_extensions(request.get(), extensions);
  sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
  X509_REQ_sign(request.get(), key.get(), EVP_sha256());
  BioPtr out(BIO_new(BIO_s_mem()));
  PEM_write_bio_X509_REQ(out.get(), request.get());
  return Request{TextOf(out.get()), key_text};
}

StatusOr<Certificate> NameIn(const std::string& request) {
  StatusOr<X509RequestPtr> read = ReadRequest(request);
  VLOG_RETURN_IF_ERROR(read);
  STACK_OF(X509_EXTENSION)* extensions = X509_REQ_get_extensions(read->get());
  auto* names = static_cast<GENERAL_NAMES*>(
      X509V3_get_d2i(extensions, NID_subject_alt_name, nullptr, nullptr));
  std::vector<std::string> uris;
  if (names != nullptr) uris = UrisOf(names);
  GENERAL_NAMES_free(names);
  sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
  return ParseUris(uris);
}

StatusOr<ClusterId> ClusterOfAuthority(const Presented& shown) {
  std::string name = shown.uris.size() == 1 ? shown.uris.front() : "";
  size_t end = name.rfind("/ca");
  StatusOr<Certificate> as_client = ParseUri(name.substr(0, end) + "/client/any");
  if (end != std::string::npos && as_client.ok()) return as_client->cluster;
  return absl::InvalidArgumentError("the CA was not created by 'vlog cert make'");
}

StatusOr<std::vector<Presented>> DescribeAll(const std::string& certificates) {
  StatusOr<std::vector<X509Ptr>> read = ReadCertificates(certificates);
  VLOG_RETURN_IF_ERROR(read);
  std::vector<Presented> all;
  for (const X509Ptr& each : *read) all.push_back(Describe(each.get()));
  return all;
}

StatusOr<Presented> DescribeText(const std::string& certificate) {
  StatusOr<std::vector<X509Ptr>> read = ReadCertificates(certificate);
  VLOG_RETURN_IF_ERROR(read);
  return Describe(read->front().get());
}

}  // namespace vlog::env
