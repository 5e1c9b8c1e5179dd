# Bundles the page's modules and writes everything, as it is and compressed, as the C++ source behind files.h.
# usage: cmake -DOUTPUT=SOURCE -DWORK_DIR=FOLDER -DPAGE=FOLDER -DESBUILD=PROGRAM -P EmbedPage.cmake
file(REMOVE_RECURSE ${WORK_DIR})
file(COPY ${PAGE}/icon.svg ${PAGE}/index.html DESTINATION ${WORK_DIR})
# All views in one file: another request takes a browser longer than the few kilobytes that it would save.
execute_process(
  COMMAND ${ESBUILD} main.js zh.js appearance.js style.css --bundle --external:./zh.js --format=esm --minify
          --charset=utf8 --target=es2022 --log-level=warning --outdir=${WORK_DIR}
  WORKING_DIRECTORY ${PAGE} COMMAND_ERROR_IS_FATAL ANY)
file(GLOB files ${WORK_DIR}/*)

function(as_array hex out)
  string(REGEX REPLACE "([0-9a-f][0-9a-f])" "0x\\1," bytes "${hex}")
  set(${out} "${bytes}" PARENT_SCOPE)
endfunction()

set(arrays "")
set(table "")
set(number 0)
foreach(file ${files})
  get_filename_component(name ${file} NAME)
  file(SHA256 ${file} sum)
  string(SUBSTRING ${sum} 0 16 sum)
  file(READ ${file} plain HEX)
  set(packed ${WORK_DIR}/packed)
  file(ARCHIVE_CREATE OUTPUT ${packed} PATHS ${file} FORMAT raw COMPRESSION GZip COMPRESSION_LEVEL 9)
  file(READ ${packed} gzipped HEX)
  # Without the time at which it was compressed, so that the same files make the same program.
  string(SUBSTRING "${gzipped}" 0 8 begin)
  string(SUBSTRING "${gzipped}" 16 -1 rest_of_it)
  set(gzipped "${begin}00000000${rest_of_it}")
  as_array("${plain}" plain_bytes)
  as_array("${gzipped}" gzipped_bytes)
  string(APPEND arrays "constexpr unsigned char kPlain${number}[] = {\n${plain_bytes}};\n"
                       "constexpr unsigned char kGzipped${number}[] = {\n${gzipped_bytes}};\n")
  string(APPEND table "      {\"${name}\", \"${sum}\", View(kPlain${number}), View(kGzipped${number})},\n")
  math(EXPR number "${number} + 1")
endforeach()

file(WRITE ${OUTPUT} "#include \"api/console/files.h\"

namespace kvorum::console {
namespace {

${arrays}
template <size_t kSize>
std::string_view View(const unsigned char (&bytes)[kSize]) {
  return {reinterpret_cast<const char*>(bytes), kSize};
}

}  // namespace

std::span<const File> Files() {
  static const File kFiles[] = {
${table}  };
  return kFiles;
}

}  // namespace kvorum::console
")
